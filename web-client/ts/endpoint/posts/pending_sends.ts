/**
 * Closing must not lose a post, but the engine knows a post only once it is stored. Before that, the code that sends it may still be
 * signing it or looking up a device. So that code lists such work here, and `settled`, `close` and a sign-out wait for it first.
 */
import { settlementOf } from "../../rules/util/settlement.js";

/** @internal */
export class PendingSends {
  readonly #running = new Set<Promise<unknown>>();

  /** Returns `work`. Its caller handles a failure. */
  track<T>(work: Promise<T>): Promise<T> {
    const running: Promise<unknown> = settlementOf(work).then(() => this.#running.delete(running));
    this.#running.add(running);
    return work;
  }

  /** Resolves when no work is left, also none that has begun meanwhile. Never rejects. */
  async drained(): Promise<void> {
    while (this.#running.size > 0) await Promise.all(this.#running);
  }
}
