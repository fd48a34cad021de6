/**
 * One busy sender must not keep an agent from the others. This is a hierarchical round-robin scheduler, which decides which message `serve`
 * works on next. Does no I/O. Start at `FairScheduler.start`.
 *
 * - It rotates over the ranks, over the *parties* within a rank, and over the *flows* of a party. A party is a user with all its
 *   devices, or any other agent, and runs one step at most. A flow is one sender's queue in one conversation.
 * - Each of these has a *ticket* from a rising counter. The lowest goes first, and gets a new ticket when it has been served.
 * - A conversation keeps its order. Only a sender whose message has failed, or is held, is overtaken by the other members.
 * - Messages that a crash has interrupted are handled one at a time, so a second crash shows which of them is at fault.
 * - The steps that may wait for the network take no handler's slot, and each rank has its own slots for them.
 */
import { backoffMs, DAY_MS } from "../../rules/util/time.js";
import { SortedSet } from "./sorted_set.js";

/**
 * A message is checked, then handled, and then finished: its reply is stored, and it is acknowledged. `recover` takes the
 * place of `handle` if an earlier call of the handler for that message never ended.
 */
export type MessageStep = "check" | "handle" | "recover" | "finish";

/** A sender's class: named in the option `preferred`, another contact, or neither. They get their first turn in this order. */
export type Rank = "preferred" | "known" | "stranger";

/** How many messages of one rank are checked at once, and how many are finished at once. */
const NETWORK_SLOTS = 4;

/** The cap of the exponential backoff after a failure. */
const RETRY_MS_MAX = 300_000;

/** A message that is not acknowledged yet. */
export interface Job {
  readonly sequence: number;
  readonly conversation: string;
  readonly sender: string;
}

/** A `failed` or `held` message waits for its backoff. `held` means that it may not be handled yet, and can end early, by `release`. */
type Phase = { readonly kind: "waiting" | "failed" | "held" } | { readonly kind: "running"; readonly slot: string };

/** A run queue for each step. The lowest ticket goes first. */
type RunQueues<T> = Readonly<Record<MessageStep, SortedSet<T>>>;

interface Party<T> {
  readonly name: string;
  ticket: number;
  rank: Rank;
  /** How many flows it has. */
  flows: number;
  isRunning: boolean;
  /** The flows that wait only for their turn. */
  readonly ready: RunQueues<Flow<T>>;
}

/** One sender's messages in one conversation. `step`, `phase` and `failures` are about `first`. */
interface Flow<T> {
  ticket: number;
  party: Party<T>;
  first: T;
  readonly later: T[];
  step: MessageStep;
  phase: Phase;
  failures: number;
}

const STEPS = ["check", "handle", "recover", "finish"] as const;
const RANKS = ["preferred", "known", "stranger"] as const;

const newRunQueues = <T>(): RunQueues<T> => ({
  check: new SortedSet(),
  handle: new SortedSet(),
  recover: new SortedSet(),
  finish: new SortedSet(),
});
const callsHandler = (step: MessageStep): boolean => step === "handle" || step === "recover";
const slotOf = (step: MessageStep, rank: Rank): string => (callsHandler(step) ? step : `${step} ${rank}`);

/** Returns the item with the lowest key. Keys are compared number by number. */
function lowest<T>(items: readonly T[], keyOf: (item: T) => readonly number[]): T | undefined {
  let best: { item: T; key: readonly number[] } | undefined;
  for (const item of items) {
    const key = keyOf(item);
    const difference = key.map((part, at) => part - (best?.key[at] ?? Infinity)).find((one) => one !== 0) ?? 0;
    if (difference < 0) best = { item, key };
  }
  return best?.item;
}

/**
 * Times are in milliseconds, on any one clock. After `start` has returned a job, call one of `advance`, `done`, `fail` and the two holds.
 * A step looks only at its own conversation and at the heads of the run queues, however many messages wait.
 */
export class FairScheduler<T extends Job> {
  readonly #concurrency: number;
  readonly #firstRetryMs: number;
  /** The flows by conversation and sender. None is empty. */
  readonly #conversations = new Map<string, Map<string, Flow<T>>>();
  readonly #parties = new Map<string, Party<T>>();
  /** The parties that run nothing, and have a flow that is ready for the step. */
  readonly #runQueues: Record<Rank, RunQueues<Party<T>>> = {
    preferred: newRunQueues(),
    known: newRunQueues(),
    stranger: newRunQueues(),
  };
  /** The flows that have failed or are held, by the time at which they come again. */
  readonly #delayed = new SortedSet<Flow<T>>();
  /** The queued messages, so that none is added twice. */
  readonly #sequences = new Set<number>();
  /** How many steps are running, by `slotOf`. */
  readonly #usedSlots = new Map<string, number>();
  readonly #rankTickets: Record<Rank, number> = { preferred: -3, known: -2, stranger: -1 };
  #flows = 0;
  #nextTicket = 0;

  /** `concurrency` is the number of handlers that may run at once. */
  constructor(concurrency: number, firstRetryMs: number) {
    this.#concurrency = concurrency;
    this.#firstRetryMs = firstRetryMs;
  }

  /** Queues a message, unless it is queued already. `rank` replaces the party's earlier one. Pass the sender's `user` if it is known. */
  add(job: T, rank: Rank, user?: string): void {
    if (this.#sequences.has(job.sequence)) return;
    this.#sequences.add(job.sequence);
    const flows = this.#conversations.get(job.conversation) ?? new Map<string, Flow<T>>();
    this.#conversations.set(job.conversation, flows);
    let flow = flows.get(job.sender);
    if (flow === undefined) {
      const ticket = this.#nextTicket++;
      const party = this.#join(user ?? job.sender, { ticket, rank });
      flow = { ticket, party, first: job, later: [], step: "check", phase: { kind: "waiting" }, failures: 0 };
      flows.set(job.sender, flow);
    } else flow.later.push(job);
    flow.party.rank = rank;
    this.#requeueConversation(flow);
  }

  /** Returns a step to start now. Call it again until it returns `undefined`. */
  start(now: number): { readonly job: T; readonly step: MessageStep } | undefined {
    while (this.#delayed.size > 0 && this.dueAt <= now) this.#resume(this.#delayed.first as Flow<T>);
    const heads = RANKS.flatMap((rank) =>
      STEPS.flatMap(
        (step) => (this.#hasSlot(step, rank) && this.#runQueues[rank][step].first?.ready[step].first) || [],
      ),
    );
    const flow = lowest(heads, ({ party, ticket }) => [this.#rankTickets[party.rank], party.ticket, ticket]);
    if (flow === undefined) return undefined;
    const slot = slotOf(flow.step, flow.party.rank);
    this.#usedSlots.set(slot, this.#used(slot) + 1);
    flow.phase = { kind: "running", slot };
    flow.party.isRunning = true;
    if (callsHandler(flow.step)) this.#rankTickets[flow.party.rank] = this.#nextTicket++;
    this.#requeueConversation(flow);
    return { job: flow.first, step: flow.step };
  }

  /** The step has succeeded, and `next` follows it. A sender is its own party until its `user` is known. */
  advance(job: T, next: MessageStep, user?: string): void {
    const flow = this.#stop(job);
    const before = flow.party;
    if (user !== undefined && user !== before.name) {
      flow.party = this.#join(user, before);
      this.#leave(before);
    }
    flow.step = next;
    this.#requeueConversation(flow);
  }

  /** The message is acknowledged. */
  done(job: T): void {
    const flow = this.#toBack(this.#stop(job));
    this.#sequences.delete(job.sequence);
    const first = flow.later.shift();
    if (first === undefined) {
      const flows = this.#conversations.get(job.conversation);
      flows?.delete(job.sender);
      if (flows?.size === 0) this.#conversations.delete(job.conversation);
      this.#leave(flow.party);
    } else Object.assign(flow, { first, step: "check", failures: 0 });
    this.#requeueConversation(flow);
  }

  /** The step has failed. Returns the wait until the next attempt. A failure to finish does not run the handler again. */
  fail(job: T, now: number): number {
    return this.#delay(job, "failed", now);
  }

  /** The message may not be handled yet. It is checked again like a failed one, or after `release`. */
  hold(job: T, now: number): void {
    this.#delay(job, "held", now);
  }

  /** Like `hold`, for an obstacle whose end causes a `release`. A device may never return, so the backoff grows to a day. */
  holdForDevice(job: T, now: number): void {
    this.#delay(job, "held", now, DAY_MS);
  }

  /** Something has changed that may let the held messages pass. */
  release(): void {
    for (const flow of this.#delayed.items()) if (flow.phase.kind === "held") this.#resume(flow);
  }

  /** When the next failed or held message is due; `Infinity` if there is none. */
  get dueAt(): number {
    return this.#delayed.firstKey;
  }

  /** Whether any message is running, or waits only for its turn. */
  get isBusy(): boolean {
    return this.#flows > this.#delayed.size;
  }

  /** Counts a further flow of a party. A new party begins with the given ticket and rank. */
  #join(name: string, { ticket, rank }: Pick<Party<T>, "ticket" | "rank">): Party<T> {
    const party = this.#parties.get(name) ?? { name, ticket, rank, flows: 0, isRunning: false, ready: newRunQueues() };
    this.#parties.set(name, party);
    party.flows += 1;
    this.#flows += 1;
    return party;
  }

  #leave(party: Party<T>): void {
    this.#flows -= 1;
    if (--party.flows === 0) this.#parties.delete(party.name);
    this.#requeueParty(party);
  }

  /** Brings the run queues up to date after a flow has changed. Of its conversation's flows, only the current one is ready. */
  #requeueConversation({ first }: Flow<T>): void {
    const flows = [...(this.#conversations.get(first.conversation)?.values() ?? [])];
    const current = currentOf(flows);
    for (const flow of flows) {
      for (const step of STEPS) flow.party.ready[step].delete(flow);
      if (flow === current && flow.phase.kind === "waiting") flow.party.ready[flow.step].set(flow, flow.ticket);
      this.#requeueParty(flow.party);
    }
  }

  #requeueParty(party: Party<T>): void {
    for (const step of STEPS) {
      for (const rank of RANKS) this.#runQueues[rank][step].delete(party);
      if (!party.isRunning && party.ready[step].size > 0) this.#runQueues[party.rank][step].set(party, party.ticket);
    }
  }

  #hasSlot(step: MessageStep, rank: Rank): boolean {
    if (!callsHandler(step)) return this.#used(slotOf(step, rank)) < NETWORK_SLOTS;
    if (step === "recover" && this.#used("recover") > 0) return false;
    return this.#used("handle") + this.#used("recover") < this.#concurrency;
  }

  #used(slot: string): number {
    return this.#usedSlots.get(slot) ?? 0;
  }

  #stop({ conversation, sender }: T): Flow<T> {
    const flow = this.#conversations.get(conversation)?.get(sender);
    if (flow?.phase.kind !== "running") throw new Error("this message has no running step");
    this.#usedSlots.set(flow.phase.slot, this.#used(flow.phase.slot) - 1);
    flow.phase = { kind: "waiting" };
    flow.party.isRunning = false;
    return flow;
  }

  #toBack(flow: Flow<T>): Flow<T> {
    flow.ticket = flow.party.ticket = this.#nextTicket++;
    return flow;
  }

  #delay(job: T, kind: "failed" | "held", now: number, longest = RETRY_MS_MAX): number {
    const flow = this.#toBack(this.#stop(job));
    const waitMs = backoffMs({ first: this.#firstRetryMs, longest }, ++flow.failures);
    flow.phase = { kind };
    this.#delayed.set(flow, now + waitMs);
    // The sender may be blocked or retired by then.
    if (callsHandler(flow.step)) flow.step = "check";
    this.#requeueConversation(flow);
    return waitMs;
  }

  #resume(flow: Flow<T>): void {
    this.#delayed.delete(flow);
    flow.phase = { kind: "waiting" };
    this.#requeueConversation(flow);
  }
}

/** The flow that a conversation works on: the one that has begun, or else the one with the oldest message. */
function currentOf<T extends Job>(flows: readonly Flow<T>[]): Flow<T> | undefined {
  const active = flows.filter(({ phase }) => phase.kind === "waiting" || phase.kind === "running");
  return lowest(active, ({ phase, step, first }) => [
    Number(phase.kind !== "running"),
    Number(step === "check"),
    first.sequence,
  ]);
}
