/** The app's timers. They are jobs, because a Durable Object has only one alarm, which `AgentObject` needs itself. */
import type { ObjectStorage } from "../hosts/durable_object/storage.js";
import { invalidOptionsError } from "../rules/errors.js";
import { backoffMs, DAY_MS, HOUR_MS } from "../rules/util/time.js";
import { isDate } from "../rules/util/type_guards.js";
import { checkWellFormed } from "../rules/util/unicode.js";
import { type JobContext, JobQueue, type Slots } from "./jobs/job_queue.js";
import type { Job } from "./jobs/job_table.js";
import { callTimerHandler, type TimerHandler } from "./timer_context.js";

/** A timer is failing after almost a day of exponential backoff, and is then retried daily. */
export const TIMER_LIMITS = { concurrency: 1, jobsMax: 1_000, yieldsAfter: 15, failingAfter: 15, failingMax: 1_000 };
const RETRY_MS = { first: 10_000, longest: 6 * HOUR_MS };
const NAME_LENGTH_MAX = 256;

/** The `kv` key of the number of timers that were dropped, and the time of the last one. */
const DROPPED_KEY = "conclave.dropped-timers";
/** How long dropped timers are reported, counted from the last one. */
const DROPPED_REPORT_MS = 30 * DAY_MS;
const REPORTED_NAMES_MAX = 5;

function checkName(name: unknown): void {
  if (typeof name !== "string" || name === "" || name.length > NAME_LENGTH_MAX)
    throw invalidOptionsError(`a timer's name must be 1 to ${NAME_LENGTH_MAX} characters long`);
  checkWellFormed(name, "a timer's name");
}

export class Timers extends JobQueue {
  readonly #kv: ObjectStorage["kv"];
  readonly #handle: TimerHandler;

  constructor(storage: ObjectStorage, handle: TimerHandler) {
    super(storage, "timer", TIMER_LIMITS);
    this.#kv = storage.kv;
    this.#handle = handle;
  }

  /** The number of failing timers, the names of the worst few, and the number that were recently dropped. */
  get health(): { count: number; names: string[]; dropped: number } {
    const names = this.failing;
    return { count: names.length, names: names.slice(0, REPORTED_NAMES_MAX), dropped: this.#droppedCount() };
  }

  /** Implements `AgentObject.setTimer`, except for the alarm. */
  set(name: string, at: number | Date): void {
    const dueAt = isDate(at) ? at.getTime() : at;
    checkName(name);
    if (!Number.isFinite(dueAt))
      throw invalidOptionsError("a timer's time must be a `Date` or milliseconds since the epoch");
    this.schedule({ name, dueAt, attempts: 0, state: null });
  }

  delete(name: string): void {
    checkName(name);
    this.table.delete(name);
  }

  protected slots({ slots }: JobContext): Slots {
    return slots.handlers;
  }

  protected postponed(job: Job, now: number): Job {
    const isFailing = job.attempts >= TIMER_LIMITS.failingAfter;
    return { ...job, dueAt: now + (isFailing ? DAY_MS : backoffMs(RETRY_MS, job.attempts)) };
  }

  protected async perform(job: Job, context: JobContext): Promise<void> {
    const becomesFailing = job.attempts === TIMER_LIMITS.failingAfter;
    // An attempt that resets the object drops nothing afterwards. This timer already counts, but may still succeed.
    if (becomesFailing) this.#dropFailing(TIMER_LIMITS.failingMax + 1, context);
    try {
      await callTimerHandler(this.#handle, job.name, context);
      if (this.current(job) !== undefined) this.table.delete(job.name);
    } finally {
      if (becomesFailing) this.#dropFailing(TIMER_LIMITS.failingMax, context);
    }
  }

  /** Deletes and reports the timers that have failed most often, until only `keptCount` failing ones are left. */
  #dropFailing(keptCount: number, { onError }: JobContext): void {
    for (const timer of this.failing.slice(0, -keptCount)) {
      this.table.delete(timer);
      this.#kv.put(DROPPED_KEY, { count: this.#droppedCount() + 1, lastAt: Date.now() });
      onError(new Error(`a timer was deleted because more than ${TIMER_LIMITS.failingMax} keep failing`), { timer });
    }
  }

  #droppedCount(): number {
    const dropped = this.#kv.get<{ count: number; lastAt: number }>(DROPPED_KEY);
    return dropped !== undefined && Date.now() - dropped.lastAt < DROPPED_REPORT_MS ? dropped.count : 0;
  }
}
