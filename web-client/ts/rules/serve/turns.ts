/**
 * Decides which message `serve` works on next (decision 0073). Does no I/O. Start at `Turns.start`.
 *
 * - The ranks take turns, and so do the *parties* within a rank. A party is a user with all its devices, or any other agent. It has one
 *   step running at most.
 * - A conversation keeps its order. Only a sender whose message has failed, or is held, is overtaken by the other members.
 * - The steps that may wait for the network take no handler's slot, and each rank has its own slots for them.
 */
import { Sorted } from "../util/sorted.js";
import { backoffMs } from "../util/time.js";

/** A message is checked, then handled, and then finished: its reply is stored, and it is acknowledged. */
export type Step = "check" | "handle" | "finish";

/** In the order in which they get their first turn. */
export type Rank = "preferred" | "known" | "stranger";

/** How many messages of one rank are checked at once, and how many are finished at once. */
const NETWORK_SLOTS = 4;

/** The wait after a failure doubles up to this. */
const RETRY_MS_MAX = 300_000;

/** A message that is not acknowledged yet. */
export interface Job {
  readonly sequence: number;
  readonly conversation: string;
  readonly sender: string;
}

/** `held` can end early, by `release`. */
type Phase = { readonly kind: "waiting" | "failed" | "held" } | { readonly kind: "running"; readonly slot: string };

/** A line for each step. The lowest ticket goes first. */
type Lines<T> = Readonly<Record<Step, Sorted<T>>>;

interface Party<T> {
  readonly name: string;
  ticket: number;
  rank: Rank;
  lanes: number;
  isRunning: boolean;
  /** The lanes that wait only for their turn. */
  readonly ready: Lines<Lane<T>>;
}

/** One sender's messages in one conversation. `step`, `phase` and `failures` are about `first`. */
interface Lane<T> {
  ticket: number;
  party: Party<T>;
  first: T;
  readonly later: T[];
  step: Step;
  phase: Phase;
  failures: number;
}

const STEPS = ["check", "handle", "finish"] as const;
const RANKS = ["preferred", "known", "stranger"] as const;

const newLines = <T>(): Lines<T> => ({ check: new Sorted(), handle: new Sorted(), finish: new Sorted() });
const slotOf = (step: Step, rank: Rank): string => (step === "handle" ? step : `${step} ${rank}`);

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
 * Times are in milliseconds, on any one clock. After `start` has returned a job, call one of `advance`, `done`, `fail` and `hold`.
 * A step looks only at its own conversation and at the heads of the lines, however many messages wait.
 */
export class Turns<T extends Job> {
  readonly #concurrency: number;
  readonly #firstRetryMs: number;
  /** The lanes by conversation and sender. None is empty. */
  readonly #conversations = new Map<string, Map<string, Lane<T>>>();
  readonly #parties = new Map<string, Party<T>>();
  /** The parties that run nothing, and have a lane that is ready for the step. */
  readonly #lines: Record<Rank, Lines<Party<T>>> = { preferred: newLines(), known: newLines(), stranger: newLines() };
  /** The lanes that have failed or are held, by the time at which they come again. */
  readonly #setAside = new Sorted<Lane<T>>();
  readonly #sequences = new Set<number>();
  readonly #usedSlots = new Map<string, number>();
  readonly #rankTickets: Record<Rank, number> = { preferred: -3, known: -2, stranger: -1 };
  #lanes = 0;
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
    const lanes = this.#conversations.get(job.conversation) ?? new Map<string, Lane<T>>();
    this.#conversations.set(job.conversation, lanes);
    let lane = lanes.get(job.sender);
    if (lane === undefined) {
      const ticket = this.#nextTicket++;
      const party = this.#join(user ?? job.sender, { ticket, rank });
      lane = { ticket, party, first: job, later: [], step: "check", phase: { kind: "waiting" }, failures: 0 };
      lanes.set(job.sender, lane);
    } else lane.later.push(job);
    lane.party.rank = rank;
    this.#review(lane);
  }

  /** Returns a step to start now. Call it again until it returns `undefined`. */
  start(now: number): { readonly job: T; readonly step: Step } | undefined {
    while (this.#setAside.size > 0 && this.dueAt <= now) this.#resume(this.#setAside.first as Lane<T>);
    const heads = RANKS.flatMap((rank) =>
      STEPS.flatMap((step) => (this.#hasSlot(step, rank) && this.#lines[rank][step].first?.ready[step].first) || []),
    );
    const lane = lowest(heads, ({ party, ticket }) => [this.#rankTickets[party.rank], party.ticket, ticket]);
    if (lane === undefined) return undefined;
    const slot = slotOf(lane.step, lane.party.rank);
    this.#usedSlots.set(slot, (this.#usedSlots.get(slot) ?? 0) + 1);
    lane.phase = { kind: "running", slot };
    lane.party.isRunning = true;
    if (lane.step === "handle") this.#rankTickets[lane.party.rank] = this.#nextTicket++;
    this.#review(lane);
    return { job: lane.first, step: lane.step };
  }

  /** The step has succeeded, and `next` follows it. A sender is its own party until its `user` is known. */
  advance(job: T, next: Step, user?: string): void {
    const lane = this.#stop(job);
    const before = lane.party;
    if (user !== undefined && user !== before.name) {
      lane.party = this.#join(user, before);
      this.#leave(before);
    }
    lane.step = next;
    this.#review(lane);
  }

  /** The message is acknowledged. */
  done(job: T): void {
    const lane = this.#toBack(this.#stop(job));
    this.#sequences.delete(job.sequence);
    const first = lane.later.shift();
    if (first === undefined) {
      const lanes = this.#conversations.get(job.conversation);
      lanes?.delete(job.sender);
      if (lanes?.size === 0) this.#conversations.delete(job.conversation);
      this.#leave(lane.party);
    } else Object.assign(lane, { first, step: "check", failures: 0 });
    this.#review(lane);
  }

  /** The step has failed. Returns the wait until the next attempt. A failure to finish does not run the handler again. */
  fail(job: T, now: number): number {
    return this.#putAside(job, "failed", now);
  }

  /** The message may not be handled yet. It is checked again like a failed one, or after `release`. */
  hold(job: T, now: number): void {
    this.#putAside(job, "held", now);
  }

  /** Something has changed that may let the held messages pass. */
  release(): void {
    for (const lane of this.#setAside.items()) if (lane.phase.kind === "held") this.#resume(lane);
  }

  /** When the next message that is set aside comes again; `Infinity` if there is none. */
  get dueAt(): number {
    return this.#setAside.firstKey;
  }

  /** Whether any message is running, or waits only for its turn. */
  get isBusy(): boolean {
    return this.#lanes > this.#setAside.size;
  }

  /** Counts a further lane of a party. A new party begins with the given ticket and rank. */
  #join(name: string, { ticket, rank }: Pick<Party<T>, "ticket" | "rank">): Party<T> {
    const party = this.#parties.get(name) ?? { name, ticket, rank, lanes: 0, isRunning: false, ready: newLines() };
    this.#parties.set(name, party);
    party.lanes += 1;
    this.#lanes += 1;
    return party;
  }

  #leave(party: Party<T>): void {
    this.#lanes -= 1;
    if (--party.lanes === 0) this.#parties.delete(party.name);
    this.#place(party);
  }

  /** Brings the lines up to date after a lane has changed. Of its conversation's lanes, only the current one is ready. */
  #review({ first }: Lane<T>): void {
    const lanes = [...(this.#conversations.get(first.conversation)?.values() ?? [])];
    const current = currentOf(lanes);
    for (const lane of lanes) {
      for (const step of STEPS) lane.party.ready[step].delete(lane);
      if (lane === current && lane.phase.kind === "waiting") lane.party.ready[lane.step].set(lane, lane.ticket);
      this.#place(lane.party);
    }
  }

  #place(party: Party<T>): void {
    for (const step of STEPS) {
      for (const rank of RANKS) this.#lines[rank][step].delete(party);
      if (!party.isRunning && party.ready[step].size > 0) this.#lines[party.rank][step].set(party, party.ticket);
    }
  }

  #hasSlot(step: Step, rank: Rank): boolean {
    return (this.#usedSlots.get(slotOf(step, rank)) ?? 0) < (step === "handle" ? this.#concurrency : NETWORK_SLOTS);
  }

  #stop({ conversation, sender }: T): Lane<T> {
    const lane = this.#conversations.get(conversation)?.get(sender);
    if (lane?.phase.kind !== "running") throw new Error("this message has no running step");
    this.#usedSlots.set(lane.phase.slot, (this.#usedSlots.get(lane.phase.slot) ?? 0) - 1);
    lane.phase = { kind: "waiting" };
    lane.party.isRunning = false;
    return lane;
  }

  #toBack(lane: Lane<T>): Lane<T> {
    lane.ticket = lane.party.ticket = this.#nextTicket++;
    return lane;
  }

  #putAside(job: T, kind: "failed" | "held", now: number): number {
    const lane = this.#toBack(this.#stop(job));
    const waitMs = backoffMs({ first: this.#firstRetryMs, longest: RETRY_MS_MAX }, ++lane.failures);
    lane.phase = { kind };
    this.#setAside.set(lane, now + waitMs);
    // The sender may be blocked or retired by then.
    if (lane.step === "handle") lane.step = "check";
    this.#review(lane);
    return waitMs;
  }

  #resume(lane: Lane<T>): void {
    this.#setAside.delete(lane);
    lane.phase = { kind: "waiting" };
    this.#review(lane);
  }
}

/** The lane that a conversation works on: the one that has begun, or else the one with the oldest message. */
function currentOf<T extends Job>(lanes: readonly Lane<T>[]): Lane<T> | undefined {
  const active = lanes.filter(({ phase }) => phase.kind === "waiting" || phase.kind === "running");
  return lowest(active, ({ phase, step, first }) => [
    Number(phase.kind !== "running"),
    Number(step === "check"),
    first.sequence,
  ]);
}
