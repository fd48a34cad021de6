/**
 * Notifies pending retries and open streams that the network may have changed. When connectivity returns, a retry
 * should not wait out the rest of its backoff, and an open stream may be dead. Start at `notifyChange`.
 */
import { linkedController } from "../../rules/util/abort.js";
import { sleep } from "../../time/timer.js";
import { FIRST_DELAY_MS } from "./retry.js";

/**
 * A function that waits up to `delayMs` before a retry, or until the signal aborts. It first calls `onStart` with the
 * actual length of the wait.
 */
export type RetryDelay = (delayMs: number, signal?: AbortSignal, onStart?: (lengthMs: number) => void) => Promise<void>;

export class NetworkWatcher {
  readonly #listeners = new Set<() => void>();
  /**
   * The most recent network change. Each change creates a new object, so that two changes in the same millisecond can
   * be told apart.
   */
  #lastChange = { atMs: -Infinity };

  /**
   * Signals a network change: ends all retry pauses and calls all listeners. Runs automatically when the browser comes
   * online.
   */
  readonly notifyChange = (): void => {
    this.#lastChange = { atMs: Date.now() };
    for (const listener of [...this.#listeners]) listener();
  };

  /** Calls `listener` on each network change, until the returned function is called. */
  listen(listener: () => void): () => void {
    this.#listeners.add(listener);
    this.#syncOnlineListener();
    return () => {
      this.#listeners.delete(listener);
      this.#syncOnlineListener();
    };
  }

  /**
   * Returns a function that waits before a retry, and that a network change cuts short. Call it before starting the
   * attempt: a change during the attempt then skips the wait too, because the attempt may have failed on the old
   * network.
   *
   * A browser can fire `online` before its network works, so the backoff restarts after a change: each wait is capped
   * at the time elapsed since the change.
   */
  createRetryDelay(): RetryDelay {
    const lastChange = this.#lastChange;
    return async (delayMs, signal, onStart) => {
      if (lastChange !== this.#lastChange) return onStart?.(0);
      const longestMs = Math.max(FIRST_DELAY_MS, Math.abs(Date.now() - lastChange.atMs));
      const lengthMs = Math.min(delayMs, longestMs);
      // Start the pause before calling `onStart`, so that a change signalled from inside `onStart` also ends it.
      const paused = this.#pause(lengthMs, signal);
      onStart?.(lengthMs);
      await paused;
    };
  }

  async #pause(delayMs: number, signal?: AbortSignal): Promise<void> {
    const pause = linkedController(signal);
    const stopListening = this.listen(() => pause.abort());
    await sleep(delayMs, pause.signal);
    pause.abort();
    stopListening();
  }

  /**
   * Listens for the `online` event only while there are listeners, so that an idle connection can be garbage-collected.
   */
  #syncOnlineListener(): void {
    // workerd never fires the event, and a listener would retain the memory of a Durable Object that has been reset.
    if (typeof globalThis.addEventListener !== "function" || "WebSocketPair" in globalThis) return;
    if (this.#listeners.size > 0) globalThis.addEventListener("online", this.notifyChange);
    else globalThis.removeEventListener("online", this.notifyChange);
  }
}
