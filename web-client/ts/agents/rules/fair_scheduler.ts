/**
 * A hierarchical round-robin scheduler that decides which message `serve` processes next, so that one busy sender
 * cannot starve the others. Does no I/O. Start at `FairScheduler.startNext`.
 *
 * - It rotates over the ranks (preferred, known, stranger), over the *parties* within a rank, and over the *flows* of a
 *   party. A party is a user with all their devices, or an agent without a user, and runs at most one step at a time. A
 *   flow is one sender's queue in one conversation.
 * - Each rank, party and flow holds a *ticket* from an increasing counter. The lowest ticket goes first, and its holder
 *   takes a new one after being served.
 * - Messages in a conversation are processed in order, except that other members may overtake a sender whose message
 *   has failed or is held.
 * - Messages suspected of causing a crash are handled one at a time, so that the next crash identifies the culprit.
 * - Steps that may wait for the network do not occupy a handler slot. Each rank has separate slots for them.
 */
import { backoffMs, DAY_MS } from "../../rules/util/time.js";
import { SortedSet } from "./sorted_set.js";

/**
 * A step in processing a message. A message is checked, then handled, and then finished, which stores the reply and
 * acknowledges the message. `recover` replaces `handle` if the message is suspected of causing a crash.
 */
export type MessageStep = "check" | "handle" | "recover" | "finish";

/**
 * A sender's scheduling class: listed in the `preferred` option, any other known sender, or a stranger. The ranks take
 * their first turns in that order.
 */
export type SenderRank = "preferred" | "known" | "stranger";

/** The maximum number of concurrent `check` steps per rank. The same limit applies separately to `finish` steps. */
const NETWORK_SLOTS = 4;

/** The maximum backoff delay before a failed message is retried. */
const RETRY_MS_MAX = 300_000;

/** A queued message that has not been acknowledged yet. */
export interface MessageJob {
  readonly sequence: number;
  readonly conversation: string;
  readonly sender: string;
}

/**
 * The scheduling state of the first message in a sender's queue. A `failed` or `held` message is waiting for its
 * backoff to expire. `held` means that the message is not allowed to be handled yet, and `releaseHeld` can end that
 * wait early.
 */
type SenderQueuePhase =
  { readonly kind: "waiting" | "failed" | "held" } | { readonly kind: "running"; readonly slot: string };

/** One run queue per step, each ordered by ticket, lowest first. */
type RunQueues<T> = Readonly<Record<MessageStep, SortedSet<T>>>;

interface PartyState<T> {
  readonly name: string;
  ticket: number;
  rank: SenderRank;
  /** The number of flows (queues of one sender in one conversation) that belong to this party. */
  flows: number;
  isRunning: boolean;
  /** The party's flows that are ready to run, grouped by their next step. */
  readonly ready: RunQueues<SenderQueue<T>>;
}

/**
 * The queue of one sender's messages in one conversation. `step`, `phase` and `failures` describe `first`, the message
 * at the front.
 */
interface SenderQueue<T> {
  ticket: number;
  party: PartyState<T>;
  first: T;
  readonly later: T[];
  step: MessageStep;
  phase: SenderQueuePhase;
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
const slotPoolName = (step: MessageStep, rank: SenderRank): string => (callsHandler(step) ? step : `${step} ${rank}`);

/** Returns the item with the lowest key, comparing keys lexicographically. */
function minByKey<T>(items: readonly T[], keyOf: (item: T) => readonly number[]): T | undefined {
  let best: { item: T; key: readonly number[] } | undefined;
  for (const item of items) {
    const key = keyOf(item);
    const difference = key.map((part, at) => part - (best?.key[at] ?? Infinity)).find((one) => one !== 0) ?? 0;
    if (difference < 0) best = { item, key };
  }
  return best?.item;
}

/**
 * A round-robin scheduler that picks the next message to process, sharing turns fairly among senders.
 *
 * After `startNext` returns a job, report the outcome with one of `advance`, `complete`, `fail`, `hold` or
 * `holdForDevice`. Times are in milliseconds, and may come from any clock as long as it is always the same one.
 * Scheduling a step examines only its own conversation and the heads of the run queues, however many messages are
 * queued.
 */
export class FairScheduler<T extends MessageJob> {
  readonly #concurrency: number;
  readonly #firstRetryMs: number;
  /**
   * The message queues (flows), keyed by conversation and then by sender. Empty flows and conversations are removed.
   */
  readonly #conversations = new Map<string, Map<string, SenderQueue<T>>>();
  readonly #parties = new Map<string, PartyState<T>>();
  /** For each rank and step, the idle parties that have a message ready for that step. */
  readonly #runQueues: Record<SenderRank, RunQueues<PartyState<T>>> = {
    preferred: newRunQueues(),
    known: newRunQueues(),
    stranger: newRunQueues(),
  };
  /** The failed and held flows, ordered by the time at which they are due to be retried. */
  readonly #delayed = new SortedSet<SenderQueue<T>>();
  /** The sequence numbers of the queued messages, used to ignore duplicates. */
  readonly #sequences = new Set<number>();
  /** The number of running steps in each slot pool, keyed by the result of `slotPoolName`. */
  readonly #usedSlots = new Map<string, number>();
  readonly #rankTickets: Record<SenderRank, number> = { preferred: -3, known: -2, stranger: -1 };
  #flows = 0;
  #nextTicket = 0;

  /**
   * Creates a scheduler that runs up to `concurrency` handlers at a time. The backoff after a failure starts at
   * `firstRetryMs`.
   */
  constructor(concurrency: number, firstRetryMs: number) {
    this.#concurrency = concurrency;
    this.#firstRetryMs = firstRetryMs;
  }

  /**
   * Queues a message, unless it is already queued. `rank` replaces the previous rank of the sender's party. Pass the
   * sender's `user` if known, so that all of the user's devices share one turn.
   */
  add(job: T, rank: SenderRank, user?: string): void {
    if (this.#sequences.has(job.sequence)) return;
    this.#sequences.add(job.sequence);
    const flows = this.#conversations.get(job.conversation) ?? new Map<string, SenderQueue<T>>();
    this.#conversations.set(job.conversation, flows);
    let flow = flows.get(job.sender);
    if (flow === undefined) {
      const ticket = this.#nextTicket++;
      const party = this.#retainParty(user ?? job.sender, { ticket, rank });
      flow = { ticket, party, first: job, later: [], step: "check", phase: { kind: "waiting" }, failures: 0 };
      flows.set(job.sender, flow);
    } else flow.later.push(job);
    flow.party.rank = rank;
    this.#requeueConversation(flow);
  }

  /** Marks the next runnable step as running and returns it. Call repeatedly until it returns `undefined`. */
  startNext(now: number): { readonly job: T; readonly step: MessageStep } | undefined {
    while (this.#delayed.size > 0 && this.nextRetryAt <= now) this.#resume(this.#delayed.first as SenderQueue<T>);
    const heads = RANKS.flatMap((rank) =>
      STEPS.flatMap(
        (step) => (this.#hasSlot(step, rank) && this.#runQueues[rank][step].first?.ready[step].first) || [],
      ),
    );
    const flow = minByKey(heads, ({ party, ticket }) => [this.#rankTickets[party.rank], party.ticket, ticket]);
    if (flow === undefined) return undefined;
    const slot = slotPoolName(flow.step, flow.party.rank);
    this.#usedSlots.set(slot, this.#usedSlotCount(slot) + 1);
    flow.phase = { kind: "running", slot };
    flow.party.isRunning = true;
    if (callsHandler(flow.step)) this.#rankTickets[flow.party.rank] = this.#nextTicket++;
    this.#requeueConversation(flow);
    return { job: flow.first, step: flow.step };
  }

  /**
   * Records that the job's running step succeeded, and queues the step `next`. Passing `user` moves the sender's queue
   * into that user's party; until then, the sender is scheduled as a party of its own.
   */
  advance(job: T, next: MessageStep, user?: string): void {
    const flow = this.#finishRunningStep(job);
    const before = flow.party;
    if (user !== undefined && user !== before.name) {
      flow.party = this.#retainParty(user, before);
      this.#releaseParty(before);
    }
    flow.step = next;
    this.#requeueConversation(flow);
  }

  /** Removes a message that has been acknowledged, and moves on to the sender's next message in the conversation. */
  complete(job: T): void {
    const flow = this.#moveToBack(this.#finishRunningStep(job));
    this.#sequences.delete(job.sequence);
    const first = flow.later.shift();
    if (first === undefined) {
      const flows = this.#conversations.get(job.conversation);
      flows?.delete(job.sender);
      if (flows?.size === 0) this.#conversations.delete(job.conversation);
      this.#releaseParty(flow.party);
    } else Object.assign(flow, { first, step: "check", failures: 0 });
    this.#requeueConversation(flow);
  }

  /**
   * Records that the job's running step failed, and returns the delay in milliseconds until it is retried. Retrying a
   * failed `finish` step does not run the handler again.
   */
  fail(job: T, now: number): number {
    return this.#delay(job, "failed", now);
  }

  /**
   * Postpones a message that is not allowed to be handled yet. It is retried after the same backoff as a failed
   * message, or earlier if `releaseHeld` is called.
   */
  hold(job: T, now: number): void {
    this.#delay(job, "held", now);
  }

  /**
   * Postpones a message like `hold`, but lets the backoff grow to a day, because the message is waiting for a device
   * that may never be accepted or come back online. Use it only if `releaseHeld` will be called when the message can
   * proceed.
   */
  holdForDevice(job: T, now: number): void {
    this.#delay(job, "held", now, DAY_MS);
  }

  /**
   * Returns the first two queued messages of each sender in a conversation, oldest first. Only a sender's first message
   * can have started, so the result includes the oldest message that has not.
   */
  frontOf(conversation: string): T[] {
    return [...(this.#conversations.get(conversation)?.values() ?? [])]
      .flatMap(({ first, later }) => [first, ...later.slice(0, 1)])
      .sort((one, other) => one.sequence - other.sequence);
  }

  /** Makes all held messages runnable again. Call it after a change that may have unblocked them. */
  releaseHeld(): void {
    for (const flow of this.#delayed.items()) if (flow.phase.kind === "held") this.#resume(flow);
  }

  /** The time at which the next failed or held message is due to be retried, or `Infinity` if there is none. */
  get nextRetryAt(): number {
    return this.#delayed.firstKey;
  }

  /** Whether any message is running or ready to run, as opposed to waiting out a backoff. */
  get isBusy(): boolean {
    return this.#flows > this.#delayed.size;
  }

  /**
   * Counts one more flow for the party `name` and returns that party, creating it with the given ticket and rank if
   * necessary.
   */
  #retainParty(name: string, { ticket, rank }: Pick<PartyState<T>, "ticket" | "rank">): PartyState<T> {
    const party = this.#parties.get(name) ?? { name, ticket, rank, flows: 0, isRunning: false, ready: newRunQueues() };
    this.#parties.set(name, party);
    party.flows += 1;
    this.#flows += 1;
    return party;
  }

  #releaseParty(party: PartyState<T>): void {
    this.#flows -= 1;
    if (--party.flows === 0) this.#parties.delete(party.name);
    this.#requeueParty(party);
  }

  /**
   * Updates the run queues after a flow has changed. Of the flows in its conversation, only the one chosen by
   * `pickNextFlow` can be ready.
   */
  #requeueConversation({ first }: SenderQueue<T>): void {
    const flows = [...(this.#conversations.get(first.conversation)?.values() ?? [])];
    const current = pickNextFlow(flows);
    for (const flow of flows) {
      for (const step of STEPS) flow.party.ready[step].delete(flow);
      if (flow === current && flow.phase.kind === "waiting") flow.party.ready[flow.step].set(flow, flow.ticket);
      this.#requeueParty(flow.party);
    }
  }

  #requeueParty(party: PartyState<T>): void {
    for (const step of STEPS) {
      for (const rank of RANKS) this.#runQueues[rank][step].delete(party);
      if (!party.isRunning && party.ready[step].size > 0) this.#runQueues[party.rank][step].set(party, party.ticket);
    }
  }

  #hasSlot(step: MessageStep, rank: SenderRank): boolean {
    if (!callsHandler(step)) return this.#usedSlotCount(slotPoolName(step, rank)) < NETWORK_SLOTS;
    if (step === "recover" && this.#usedSlotCount("recover") > 0) return false;
    return this.#usedSlotCount("handle") + this.#usedSlotCount("recover") < this.#concurrency;
  }

  #usedSlotCount(slot: string): number {
    return this.#usedSlots.get(slot) ?? 0;
  }

  #finishRunningStep({ conversation, sender }: T): SenderQueue<T> {
    const flow = this.#conversations.get(conversation)?.get(sender);
    if (flow?.phase.kind !== "running") throw new Error("this message has no running step");
    this.#usedSlots.set(flow.phase.slot, this.#usedSlotCount(flow.phase.slot) - 1);
    flow.phase = { kind: "waiting" };
    flow.party.isRunning = false;
    return flow;
  }

  #moveToBack(flow: SenderQueue<T>): SenderQueue<T> {
    flow.ticket = flow.party.ticket = this.#nextTicket++;
    return flow;
  }

  #delay(job: T, kind: "failed" | "held", now: number, longest = RETRY_MS_MAX): number {
    const flow = this.#moveToBack(this.#finishRunningStep(job));
    const waitMs = backoffMs({ first: this.#firstRetryMs, longest }, ++flow.failures);
    flow.phase = { kind };
    this.#delayed.set(flow, now + waitMs);
    // Check the message again before retrying the handler, because the sender may have been blocked or retired by then.
    if (callsHandler(flow.step)) flow.step = "check";
    this.#requeueConversation(flow);
    return waitMs;
  }

  #resume(flow: SenderQueue<T>): void {
    this.#delayed.delete(flow);
    flow.phase = { kind: "waiting" };
    this.#requeueConversation(flow);
  }
}

/**
 * Picks which of a conversation's flows (per-sender queues) goes next: the one already in progress, or else the one
 * with the oldest message. Failed and held flows are skipped.
 */
function pickNextFlow<T extends MessageJob>(flows: readonly SenderQueue<T>[]): SenderQueue<T> | undefined {
  const active = flows.filter(({ phase }) => phase.kind === "waiting" || phase.kind === "running");
  return minByKey(active, ({ phase, step, first }) => [
    Number(phase.kind !== "running"),
    Number(step === "check"),
    first.sequence,
  ]);
}
