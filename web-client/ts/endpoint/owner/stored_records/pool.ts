/**
 * Verifying the signatures of a large store's records takes long on one thread. This pool spreads batches of them over several. The
 * rules are in `engine/startup/record_batch.rs`.
 */
import { errorFields } from "../../../rules/log/line.js";
import type { Log } from "../../../rules/log/log.js";

/** Resolves to whether a batch is valid. Rejects if the batch could not be checked. */
export type Check = (batch: Uint8Array) => Promise<boolean>;

/** Starts other threads, which run until `signal` aborts. A promise rejects if its thread does not work. */
export type StartThreads = (signal: AbortSignal) => readonly Promise<Check>[];

/** A thread holds this many batches, so that it has work while this thread is too busy to send more. */
const BATCHES_A_THREAD = 6;

export class CheckerPool {
  readonly #waiting: { readonly batch: Uint8Array; readonly resolve: (isValid: boolean) => void }[] = [];
  /** The threads that work, and how many batches each holds. */
  readonly #threads = new Map<Check, number>();
  readonly #closed = new AbortController();
  readonly #startThreads: StartThreads | undefined;
  readonly #log: Log;

  constructor(startThreads: StartThreads | undefined, log: Log) {
    this.#log = log;
    this.#startThreads = startThreads;
  }

  /** Starts the threads. Resolves to `true` when the first is ready, or to `false` if none will be. */
  start(): Promise<boolean> {
    const add = (thread: Check): boolean => {
      this.#threads.set(thread, 0);
      this.#dispatch();
      return true;
    };
    const starting = this.#startThreads?.(this.#closed.signal) ?? [];
    return Promise.any(starting.map((thread) => thread.then(add))).catch((error: unknown) => {
      if (starting.length > 0) this.#log.info("no verifier thread can start", errorFields(error));
      return false;
    });
  }

  /** Resolves to `true` if a thread has found the batch valid. Otherwise the caller must check it. Never rejects. */
  check(batch: Uint8Array): Promise<boolean> {
    return new Promise((resolve) => {
      // Copied, because `batch` is a view of the module's memory.
      this.#waiting.push({ batch: batch.slice(), resolve });
      this.#dispatch();
    });
  }

  /** Ends the threads. */
  close(): void {
    this.#threads.clear();
    this.#closed.abort();
  }

  #dispatch(): void {
    if (this.#threads.size === 0) for (const job of this.#waiting.splice(0)) job.resolve(false);
    for (const [thread, running] of this.#threads) {
      for (const job of this.#waiting.splice(0, BATCHES_A_THREAD - running)) {
        this.#count(thread, 1);
        const giveBack = (error: unknown): void => {
          this.#log.debug("verifier thread ended", errorFields(error));
          this.#threads.delete(thread);
          this.#waiting.unshift(job);
        };
        void thread(job.batch)
          .then(job.resolve, giveBack)
          .then(() => {
            this.#count(thread, -1);
            this.#dispatch();
          });
      }
    }
  }

  #count(thread: Check, change: number): void {
    const running = this.#threads.get(thread);
    if (running !== undefined) this.#threads.set(thread, running + change);
  }
}
