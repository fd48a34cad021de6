/** Shares the batches of one store among threads. Starts no thread itself. */
import type { Check } from "./checker.js";
import type { Bytes } from "./signatures.js";

/** Starts other threads until `signal` aborts, and calls `ready` for each that works. */
export type StartThreads = (ready: (check: Check) => void, signal: AbortSignal) => void;

/** Other threads start with this batch. A shorter history is verified before they would be ready. */
const BATCHES_BEFORE_THREADS = 24;

/** Another thread holds this many batches, so that it has work while this thread is too busy to send more. */
const BATCHES_A_THREAD = 6;

export class EvidencePool {
  readonly #waiting: { readonly batch: Bytes; readonly resolve: (isValid: boolean) => void }[] = [];
  /** The other threads, and how many batches each holds. */
  readonly #threads = new Map<Check, number>();
  readonly #closed = new AbortController();
  readonly #local: Check;
  readonly #startThreads: StartThreads | undefined;
  #isLocalBusy = false;
  #batches = 0;

  /** `local` does the work while no other thread can. */
  constructor(local: Check, startThreads: StartThreads | undefined) {
    this.#local = local;
    this.#startThreads = startThreads;
  }

  /** Resolves to `true` if the batch is valid. Never rejects. */
  check(batch: Uint8Array): Promise<boolean> {
    this.#batches += 1;
    if (this.#batches === BATCHES_BEFORE_THREADS) {
      this.#startThreads?.((thread) => {
        this.#threads.set(thread, 0);
        this.#dispatch();
      }, this.#closed.signal);
    }
    return new Promise((resolve) => {
      // Copied, because `batch` is a view of the module's memory.
      this.#waiting.push({ batch: batch.slice(), resolve });
      this.#dispatch();
    });
  }

  /** Ends the other threads. Unfinished batches get no answer. */
  close(): void {
    this.#waiting.length = 0;
    this.#closed.abort();
  }

  #dispatch(): void {
    if (this.#closed.signal.aborted) return;
    for (const [thread, held] of this.#threads) {
      for (const job of this.#waiting.splice(0, BATCHES_A_THREAD - held)) {
        this.#count(thread, 1);
        const giveBack = (): void => {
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
    const job = this.#threads.size > 0 || this.#isLocalBusy ? undefined : this.#waiting.shift();
    if (job === undefined) return;
    this.#isLocalBusy = true;
    void this.#local(job.batch)
      .catch(() => false)
      .then((isValid) => {
        job.resolve(isValid);
        this.#isLocalBusy = false;
        this.#dispatch();
      });
  }

  #count(thread: Check, change: number): void {
    const held = this.#threads.get(thread);
    if (held !== undefined) this.#threads.set(thread, held + change);
  }
}
