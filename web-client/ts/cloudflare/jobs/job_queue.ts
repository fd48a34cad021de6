/**
 * Runs the stored jobs of one kind as they fall due, and retries those that fail. Start at `run`.
 *
 * The table is the queue: memory holds only the attempts in progress. Each kind has its own loop and limits, so a slow
 * kind does not delay another.
 */
import type { Endpoint } from "../../endpoint/endpoint.js";
import type { ObjectStorage } from "../../hosts/durable_object/storage.js";
import { ConclaveError } from "../../rules/errors.js";
import type { LogFields } from "../../rules/log/line.js";
import type { Semaphore } from "../../rules/util/semaphore.js";
import { whenSettled } from "../../rules/util/when_settled.js";
import { InterruptibleSleep } from "../../time/timer.js";
import { IS_PENDING, type Job, type JobKind, JobTable } from "./job_table.js";

export interface JobLimits {
  /** The maximum number of attempts in progress. */
  readonly concurrency: number;
  /** The maximum number of jobs, not counting failing ones. */
  readonly jobsMax: number;
  /** The number of attempts after which a job waits for all due jobs that have had fewer. */
  readonly yieldsAfter: number;
  /** The number of attempts after which a job is *failing*, and is reported to the operator. */
  readonly failingAfter: number;
}

export type Slots = Pick<Semaphore, "run">;

/** What the open agent provides to its jobs. */
export interface JobContext {
  readonly endpoint: Endpoint;
  /** Aborts when the agent stops accepting work. */
  readonly closing: AbortSignal;
  /** The app's `concurrency` slots, and unlimited ones. A pause waits for the work in both. */
  readonly slots: { readonly handlers: Slots; readonly background: Slots };
  readonly keepOpenDuring: (work: () => Promise<void>) => Promise<void>;
  /** Closes the agent because of an error that is not a single job's. */
  readonly fail: (error: unknown) => void;
  readonly onSuccess: () => void;
  readonly onError: (error: unknown, ids: LogFields) => void;
}

/** The SQL condition for a pending job that is not running. Its parameter lists the running ones in JSON. */
const IS_WAITING = `${IS_PENDING} AND name NOT IN (SELECT value FROM json_each(?))`;

export abstract class JobQueue<State = null> {
  protected readonly table: JobTable<State>;
  /** The attempts in progress, by name. These promises never reject. */
  protected readonly running = new Map<string, Promise<unknown>>();
  readonly #kind: JobKind;
  readonly #limits: JobLimits;
  readonly #wait = new InterruptibleSleep();

  constructor(storage: ObjectStorage, kind: JobKind, limits: JobLimits) {
    this.table = new JobTable(storage, kind);
    this.#kind = kind;
    this.#limits = limits;
  }

  /** Does a job's work. The job is retried unless this deletes or reschedules it. */
  protected abstract perform(job: Job<State>, context: JobContext): Promise<unknown>;
  /** Returns the job as it must be stored after a failed attempt. It must not throw, which would stop the agent. */
  protected abstract postponed(job: Job<State>, now: number): Job<State>;
  /** Returns the slots of which each attempt occupies one. */
  protected abstract slots(context: JobContext): Slots;

  /** When the next attempt is due, in milliseconds since the epoch, or `Infinity` if there is none. */
  get dueAt(): number {
    const condition = `${IS_WAITING} ORDER BY dueAt LIMIT 1`;
    return this.table.select<Job>("dueAt", condition, this.#runningNames)[0]?.dueAt ?? Infinity;
  }

  /** The names of the failing jobs, starting with the one that has failed most often. */
  get failing(): string[] {
    const condition = `${IS_PENDING} AND attempts >= ? ORDER BY attempts DESC, dueAt, name`;
    return this.table.names(condition, this.#limits.failingAfter);
  }

  /** Whether a job that falls due now has to wait for a running one. */
  get isFull(): boolean {
    return this.running.size >= this.#limits.concurrency;
  }

  get #runningNames(): string {
    return JSON.stringify([...this.running.keys()]);
  }

  /** Runs the jobs until the agent closes. Waiting for one to fall due does not keep the agent open. */
  async run(context: JobContext): Promise<void> {
    try {
      while (!context.closing.aborted) {
        const waitMs = this.isFull ? Infinity : this.dueAt - Date.now();
        await (waitMs > 0 ? this.#wait.sleep(waitMs, context.closing) : this.#startNext(context));
      }
    } finally {
      await Promise.all(this.running.values());
    }
  }

  /** Stores a job, replacing any with the same name. Throws `resource-exhausted` if there are too many. */
  protected schedule(job: Job<State>): void {
    const { jobsMax, failingAfter } = this.#limits;
    const count = () => this.table.select<{ n: number }>("count(*) AS n", "attempts < ?", failingAfter)[0]?.n ?? 0;
    const needsRoom = jobsMax < Infinity && (this.table.get(job.name)?.attempts ?? Infinity) >= failingAfter;
    if (needsRoom && count() >= jobsMax)
      throw new ConclaveError("resource-exhausted", `an object can have at most ${jobsMax} ${this.#kind}s`);
    this.table.put(job);
    this.#wait.interrupt();
  }

  /** Returns the stored job, unless it has been deleted or rescheduled since the attempt `job` started. */
  protected current({ name, attempts }: Job<State>): Job<State> | undefined {
    const stored = this.table.get(name);
    return stored?.attempts === attempts ? stored : undefined;
  }

  /** Starts an attempt, which is stored as failed beforehand so that backoff also applies if it resets the object. */
  protected attempt<T>(stored: Job<State>, work: (job: Job<State>) => Promise<T>): Promise<T> {
    const job = { ...stored, attempts: stored.attempts + 1 };
    this.table.put(this.postponed(job, Date.now()));
    const attempt = work(job).finally(() => {
      this.running.delete(job.name);
      this.#wait.interrupt();
      const unfinished = this.current(job);
      if (unfinished !== undefined) this.table.put(this.postponed(unfinished, Date.now()));
    });
    this.running.set(job.name, whenSettled(attempt));
    return attempt;
  }

  /** Waits for a slot, and then starts the job that is next at that time. Resolves without waiting for the job. */
  #startNext(context: JobContext): Promise<void> {
    const { closing, keepOpenDuring, onSuccess, onError } = context;
    return new Promise((resolve, reject) => {
      const turn = async (): Promise<void> => {
        const condition = `dueAt <= ? AND ${IS_WAITING} ORDER BY attempts >= ?, dueAt, name LIMIT 1`;
        const [name] = this.table.names(condition, Date.now(), this.#runningNames, this.#limits.yieldsAfter);
        const job = name === undefined ? undefined : this.table.get(name);
        if (job === undefined) return resolve();
        const attempt = this.attempt(job, (started) => this.perform(started, context));
        resolve();
        await attempt.then(onSuccess, (error: unknown) => {
          // Expected: closing aborted the attempt, which is repeated when the agent next opens.
          if (!closing.aborted) onError(error, { [this.#kind]: name, attempts: job.attempts + 1 });
        });
      };
      keepOpenDuring(() => this.slots(context).run(closing, turn)).catch(reject);
    });
  }
}
