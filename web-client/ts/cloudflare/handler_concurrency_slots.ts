/**
 * Enforces the `concurrency` limit that an app's `onMessage` and `onTimer` share. Also tracks the calls in progress, so
 * that the agent can wait for them before closing or erasing a user.
 */
import type { Party } from "../rules/types.js";
import { whenAborted } from "../rules/util/abort.js";
import { Semaphore } from "../rules/util/semaphore.js";
import { whenSettled } from "../rules/util/when_settled.js";

export class HandlerSlots {
  readonly #semaphore: Semaphore;
  /**
   * The calls that are running or waiting for a slot, each mapped to the sender of its message (`undefined` for a
   * timer).
   */
  readonly #calls = new Map<Promise<unknown>, Party | undefined>();
  /** The handlers that are running. */
  readonly #running = new Set<Promise<unknown>>();
  #isDraining = false;

  constructor(concurrency: number) {
    this.#semaphore = new Semaphore(concurrency);
  }

  /** Runs `handler` once a slot is free, in FIFO order. Rejects without running it if `signal` aborts first. */
  run<T>(signal: AbortSignal, handler: () => Promise<T>, sender?: Party): Promise<T> {
    const call = this.#semaphore.run(signal, () => this.#start(signal, handler));
    this.#calls.set(call, sender);
    return call.finally(() => this.#calls.delete(call));
  }

  /** Resolves once all running and queued calls for messages from `sender` have finished. */
  async waitForSender(sender: Party): Promise<void> {
    await Promise.all([...this.#calls].flatMap(([call, party]) => (party === sender ? [whenSettled(call)] : [])));
  }

  /** Stops starting new handlers, and resolves once the running ones have finished. */
  async drain(): Promise<void> {
    this.#isDraining = true;
    await Promise.all(Array.from(this.#running, whenSettled));
  }

  async #start<T>(signal: AbortSignal, handler: () => Promise<T>): Promise<T> {
    // The agent is closing, so do not start the handler. Reject only once the signal aborts, because an earlier
    // rejection would be reported as a failure of the message or timer.
    if (this.#isDraining) throw await whenAborted(signal);
    const running = handler();
    this.#running.add(running);
    return running.finally(() => this.#running.delete(running));
  }
}
