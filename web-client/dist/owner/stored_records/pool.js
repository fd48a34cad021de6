/** Shares the batches of one store's records among other threads. The rules are in `engine/startup/record_batch.rs`. */
/** A thread holds this many batches, so that it has work while this thread is too busy to send more. */
const BATCHES_A_THREAD = 6;
export class CheckerPool {
  #waiting = [];
  /** The threads that work, and how many batches each holds. */
  #threads = new Map();
  #closed = new AbortController();
  #startThreads;
  constructor(startThreads) {
    this.#startThreads = startThreads;
  }
  /** Starts the threads. Resolves to `true` when the first is ready, or to `false` if none will be. */
  start() {
    const add = (thread) => {
      this.#threads.set(thread, 0);
      this.#dispatch();
      return true;
    };
    const starting = this.#startThreads?.(this.#closed.signal) ?? [];
    return Promise.any(starting.map((thread) => thread.then(add))).catch(() => false);
  }
  /** Resolves to `true` if a thread has found the batch valid. Otherwise the caller must check it. Never rejects. */
  check(batch) {
    return new Promise((resolve) => {
      // Copied, because `batch` is a view of the module's memory.
      this.#waiting.push({ batch: batch.slice(), resolve });
      this.#dispatch();
    });
  }
  /** Ends the threads. */
  close() {
    this.#threads.clear();
    this.#closed.abort();
  }
  #dispatch() {
    if (this.#threads.size === 0) for (const job of this.#waiting.splice(0)) job.resolve(false);
    for (const [thread, held] of this.#threads) {
      for (const job of this.#waiting.splice(0, BATCHES_A_THREAD - held)) {
        this.#count(thread, 1);
        const giveBack = () => {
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
  #count(thread, change) {
    const held = this.#threads.get(thread);
    if (held !== undefined) this.#threads.set(thread, held + change);
  }
}
