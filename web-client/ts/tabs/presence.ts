/**
 * A tab can leave its store and enter it again: when the browser suspends the page, or after a fault of the database. The work of one
 * visit must have stopped before that of the next begins, or the tab would wait for its own locks. This keeps the visits in order.
 */
import { startTimer } from "../time/timer.js";

/** The reason for leaving a store for a while: until the page resumes, or until the tab tries again after a fault. */
export const SUSPENDED = Symbol("the page is suspended");

export class Presence {
  readonly #visit: (signal: AbortSignal) => Promise<unknown>;
  #current = new AbortController();
  #left: Promise<unknown> = Promise.resolve();
  #cancelResume: (() => void) | undefined;

  /** `visit` does the tab's work until its signal aborts, and resolves when it has released its locks. It must not reject. */
  constructor(visit: (signal: AbortSignal) => Promise<unknown>) {
    this.#visit = visit;
  }

  /** Resolves when the latest visit has stopped. */
  get left(): Promise<unknown> {
    return this.#left;
  }

  enter(): void {
    this.#current = new AbortController();
    const { signal } = this.#current;
    this.#left = this.#left.then(() => this.#visit(signal));
  }

  leave(reason?: typeof SUSPENDED): void {
    this.#cancelResume?.();
    this.#current.abort(reason);
  }

  /** Enters again, if the tab has left only because it was suspended. */
  resume(): void {
    if (this.#current.signal.reason === SUSPENDED) this.enter();
  }

  resumeAfter(delayMs: number): void {
    this.#cancelResume = startTimer(() => this.resume(), delayMs);
  }
}
