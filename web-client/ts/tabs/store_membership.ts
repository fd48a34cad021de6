/**
 * Serialises a tab's *visits*, the periods between joining its store and leaving it. A tab leaves and rejoins when the
 * browser suspends the page, or after a database fault. Each visit must have stopped before the next one starts, or the
 * tab would wait for its own locks.
 */
import { startTimer } from "../time/timer.js";

/** The abort reason for leaving a store temporarily, until the page resumes or the tab retries after a fault. */
export const SUSPENDED = Symbol("the page is suspended");

export class StoreMembership {
  readonly #visit: (signal: AbortSignal) => Promise<unknown>;
  #current = new AbortController();
  #left: Promise<unknown> = Promise.resolve();
  #cancelResume: (() => void) | undefined;

  /**
   * Takes the function that runs one visit to the store. `visit` must do the tab's work until its signal aborts,
   * resolve once it has released its locks, and never reject.
   */
  constructor(visit: (signal: AbortSignal) => Promise<unknown>) {
    this.#visit = visit;
  }

  /** Resolves once the tab's latest visit to the store has stopped and released its locks. */
  get whenLeft(): Promise<unknown> {
    return this.#left;
  }

  join(): void {
    this.#current = new AbortController();
    const { signal } = this.#current;
    this.#left = this.#left.then(() => this.#visit(signal));
  }

  leave(reason?: typeof SUSPENDED): void {
    this.#cancelResume?.();
    this.#current.abort(reason);
  }

  /** Rejoins the store if the tab left it with the reason `SUSPENDED`. */
  resume(): void {
    if (this.#current.signal.reason === SUSPENDED) this.join();
  }

  resumeAfter(delayMs: number): void {
    this.#cancelResume = startTimer(() => this.resume(), delayMs);
  }
}
