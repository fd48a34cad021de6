import { whenSettled } from "./when_settled.js";

/**
 * An async task that never runs concurrently with itself. All calls that arrive during a run are coalesced into a
 * single further run.
 */
export class CoalescingTask<T> {
  readonly #work: () => Promise<T>;
  #running: Promise<unknown> = Promise.resolve();
  #next: Promise<T> | undefined;

  constructor(work: () => Promise<T>) {
    this.#work = work;
  }

  /** Resolves once all runs requested so far have finished. */
  whenIdle(): Promise<unknown> {
    return this.#running;
  }

  /** Requests a run, and settles with the outcome of one that starts after this call. */
  run(): Promise<T> {
    if (this.#next !== undefined) return this.#next;
    this.#next = this.#running.then(() => {
      this.#next = undefined;
      return this.#work();
    });
    this.#running = whenSettled(this.#next);
    return this.#next;
  }
}
