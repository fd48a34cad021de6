/** Runs one piece of work, never twice at once. All calls that come during a run share the next one. */
export class Rerun {
  #work;
  #running = Promise.resolve();
  #next;
  constructor(work) {
    this.#work = work;
  }
  /** Settles with a run that began after this call. */
  run() {
    if (this.#next !== undefined) return this.#next;
    this.#next = this.#running.then(() => {
      this.#next = undefined;
      return this.#work();
    });
    this.#running = this.#next.catch(() => undefined);
    return this.#next;
  }
}
