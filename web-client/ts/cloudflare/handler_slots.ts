/**
 * An app's `onMessage` and `onTimer` share the limit `concurrency`. This class enforces that limit, and tracks the calls
 * in progress, so that the agent can wait for them before it closes or erases a user.
 */
import type { Party } from "../rules/types.js";
import { whenAborted } from "../rules/util/abort.js";
import { Semaphore } from "../rules/util/semaphore.js";
import { settlementOf } from "../rules/util/settlement.js";

export class HandlerSlots {
  readonly #semaphore: Semaphore;
  /** The calls that are running or waiting for a slot, each with the sender of its message. A timer has no sender. */
  readonly #calls = new Map<Promise<unknown>, Party | undefined>();
  /** The handlers that are running. */
  readonly #running = new Set<Promise<unknown>>();
  #isDraining = false;

  constructor(concurrency: number) {
    this.#semaphore = new Semaphore(concurrency);
  }

  /** Runs `handler` when a slot is free, first in, first out. Rejects without running it if `signal` aborts before that. */
  run<T>(signal: AbortSignal, handler: () => Promise<T>, sender?: Party): Promise<T> {
    const call = this.#semaphore.run(signal, () => this.#start(signal, handler));
    this.#calls.set(call, sender);
    return call.finally(() => this.#calls.delete(call));
  }

  /** Resolves when the calls that have been made for messages of `sender` have ended. */
  async untilFinishedFor(sender: Party): Promise<void> {
    await Promise.all([...this.#calls].flatMap(([call, party]) => (party === sender ? [settlementOf(call)] : [])));
  }

  /** Starts no further handlers, and resolves when the running ones have ended. */
  async drain(): Promise<void> {
    this.#isDraining = true;
    await Promise.all(Array.from(this.#running, settlementOf));
  }

  async #start<T>(signal: AbortSignal, handler: () => Promise<T>): Promise<T> {
    // An immediate rejection would be reported as a failure of the message or the timer.
    if (this.#isDraining) throw await whenAborted(signal);
    const running = handler();
    this.#running.add(running);
    return running.finally(() => this.#running.delete(running));
  }
}
