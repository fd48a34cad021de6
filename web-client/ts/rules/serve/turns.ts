/**
 * Decides which message `serve` works on next (decision 0073). Does no I/O. Start at `Turns.start`.
 *
 * - The ranks take turns, and so do the senders within a rank. A sender has one step running at most.
 * - A conversation keeps its order. Only a sender whose message has failed, or is held, is overtaken by the other members.
 * - The steps that may wait for the network take no handler's slot, and each rank has its own slots for them.
 */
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

type Phase =
  | { readonly kind: "waiting" }
  | { readonly kind: "running"; readonly slot: string }
  /** `held` can end early, by `release`. */
  | { readonly kind: "failed" | "held"; readonly until: number };

/** Has a place in a line. The lowest `ticket` goes first. */
interface InLine {
  ticket: number;
}

interface Sender extends InLine {
  rank: Rank;
  lanes: number;
  isRunning: boolean;
}

/** One sender's messages in one conversation. The other fields are about `first`. */
interface Lane<T> extends InLine {
  readonly sender: Sender;
  first: T;
  readonly later: T[];
  step: Step;
  phase: Phase;
  failures: number;
}

const isSetAside = ({ phase }: Lane<Job>): boolean => "until" in phase;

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

/** Times are in milliseconds, on any one clock. After `start` has returned a job, call one of `advance`, `done`, `fail` and `hold`. */
export class Turns<T extends Job> {
  readonly #concurrency: number;
  readonly #firstRetryMs: number;
  /** The lanes by conversation and sender. None is empty. */
  readonly #conversations = new Map<string, Map<string, Lane<T>>>();
  readonly #senders = new Map<string, Sender>();
  readonly #sequences = new Set<number>();
  readonly #usedSlots = new Map<string, number>();
  readonly #rankTickets: Record<Rank, number> = { preferred: -3, known: -2, stranger: -1 };
  #nextTicket = 0;

  /** `concurrency` is the number of handlers that may run at once. */
  constructor(concurrency: number, firstRetryMs: number) {
    this.#concurrency = concurrency;
    this.#firstRetryMs = firstRetryMs;
  }

  /** Queues a message, unless it is queued already. `rank` replaces the sender's earlier one. */
  add(job: T, rank: Rank): void {
    if (this.#sequences.has(job.sequence)) return;
    this.#sequences.add(job.sequence);
    const ticket = this.#nextTicket++;
    const sender = this.#senders.get(job.sender) ?? { ticket, rank, lanes: 0, isRunning: false };
    this.#senders.set(job.sender, Object.assign(sender, { rank }));
    const lanes = this.#conversations.get(job.conversation) ?? new Map<string, Lane<T>>();
    this.#conversations.set(job.conversation, lanes);
    const lane = lanes.get(job.sender);
    if (lane !== undefined) return void lane.later.push(job);
    sender.lanes += 1;
    const phase = { kind: "waiting" } as const;
    lanes.set(job.sender, { ticket, sender, first: job, later: [], step: "check", phase, failures: 0 });
  }

  /** Returns a step to start now. Call it again until it returns `undefined`. */
  start(now: number): { readonly job: T; readonly step: Step } | undefined {
    for (const lane of this.#lanes())
      if ("until" in lane.phase && lane.phase.until <= now) lane.phase = { kind: "waiting" };
    const startable = [...this.#conversations.values()].flatMap((lanes) => {
      const lane = currentOf([...lanes.values()]);
      return lane !== undefined && !lane.sender.isRunning && this.#hasSlot(lane) ? [lane] : [];
    });
    const lane = lowest(startable, ({ sender, ticket }) => [this.#rankTickets[sender.rank], sender.ticket, ticket]);
    if (lane === undefined) return undefined;
    const slot = slotOf(lane);
    this.#usedSlots.set(slot, (this.#usedSlots.get(slot) ?? 0) + 1);
    lane.phase = { kind: "running", slot };
    lane.sender.isRunning = true;
    if (lane.step === "handle") this.#rankTickets[lane.sender.rank] = this.#nextTicket++;
    return { job: lane.first, step: lane.step };
  }

  /** The step has succeeded, and `next` follows it. */
  advance(job: T, next: Step): void {
    this.#stop(job).step = next;
  }

  /** The message is acknowledged. */
  done(job: T): void {
    const lane = this.#toBack(this.#stop(job));
    this.#sequences.delete(job.sequence);
    const first = lane.later.shift();
    if (first !== undefined) return void Object.assign(lane, { first, step: "check", failures: 0 });
    const lanes = this.#conversations.get(job.conversation);
    lanes?.delete(job.sender);
    if (lanes?.size === 0) this.#conversations.delete(job.conversation);
    if (--lane.sender.lanes === 0) this.#senders.delete(job.sender);
  }

  /** The step has failed. Returns the wait until the next attempt. A failure to finish does not run the handler again. */
  fail(job: T, now: number): number {
    return this.#setAside(job, "failed", now);
  }

  /** The message may not be handled yet. It is checked again like a failed one, or after `release`. */
  hold(job: T, now: number): void {
    this.#setAside(job, "held", now);
  }

  /** Something has changed that may let the held messages pass. */
  release(): void {
    for (const lane of this.#lanes()) if (lane.phase.kind === "held") lane.phase = { kind: "waiting" };
  }

  /** When the next message that is set aside comes again; `Infinity` if there is none. */
  get dueAt(): number {
    return this.#lanes().reduce((at, { phase }) => ("until" in phase ? Math.min(at, phase.until) : at), Infinity);
  }

  /** Whether any message is running, or waits only for its turn. */
  get isBusy(): boolean {
    return !this.#lanes().every(isSetAside);
  }

  /** The `sequence` of the newest message that has failed or is held. */
  get newestSetAside(): number | undefined {
    return lowest(this.#lanes().filter(isSetAside), ({ first }) => [-first.sequence])?.first.sequence;
  }

  #lanes(): Lane<T>[] {
    return [...this.#conversations.values()].flatMap((lanes) => [...lanes.values()]);
  }

  #hasSlot(lane: Lane<T>): boolean {
    return (this.#usedSlots.get(slotOf(lane)) ?? 0) < (lane.step === "handle" ? this.#concurrency : NETWORK_SLOTS);
  }

  #stop({ conversation, sender }: T): Lane<T> {
    const lane = this.#conversations.get(conversation)?.get(sender);
    if (lane?.phase.kind !== "running") throw new Error("this message has no running step");
    this.#usedSlots.set(lane.phase.slot, (this.#usedSlots.get(lane.phase.slot) ?? 0) - 1);
    lane.phase = { kind: "waiting" };
    lane.sender.isRunning = false;
    return lane;
  }

  #toBack(lane: Lane<T>): Lane<T> {
    lane.ticket = lane.sender.ticket = this.#nextTicket++;
    return lane;
  }

  #setAside(job: T, kind: "failed" | "held", now: number): number {
    const lane = this.#toBack(this.#stop(job));
    const waitMs = backoffMs({ first: this.#firstRetryMs, longest: RETRY_MS_MAX }, ++lane.failures);
    lane.phase = { kind, until: now + waitMs };
    // The sender may be blocked or retired by then.
    if (lane.step === "handle") lane.step = "check";
    return waitMs;
  }
}

const slotOf = ({ step, sender }: Lane<Job>): string => (step === "handle" ? step : `${step} ${sender.rank}`);

/** The lane that a conversation works on: the one that has begun, or else the one with the oldest message. */
function currentOf<T extends Job>(lanes: readonly Lane<T>[]): Lane<T> | undefined {
  const active = lanes.filter((lane) => !isSetAside(lane));
  return lowest(active, ({ phase, step, first }) => [
    Number(phase.kind !== "running"),
    Number(step === "check"),
    first.sequence,
  ]);
}
