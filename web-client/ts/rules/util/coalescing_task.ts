import { settlementOf } from "./settlement.js";

/** An async task that never runs twice at once. All calls that arrive during a run are coalesced into one further run. */
export class CoalescingTask<T> {
  readonly #work: () => Promise<T>;
  #running: Promise<unknown> = Promise.resolve();
  #next: Promise<T> | undefined;

  constructor(work: () => Promise<T>) {
    this.#work = work;
  }

  /** Resolves when the runs that were asked for so far have ended. */
  idle(): Promise<unknown> {
    return this.#running;
  }

  /** Settles with a run that began after this call. */
  run(): Promise<T> {
    if (this.#next !== undefined) return this.#next;
    this.#next = this.#running.then(() => {
      this.#next = undefined;
      return this.#work();
    });
    this.#running = settlementOf(this.#next);
    return this.#next;
  }
}
