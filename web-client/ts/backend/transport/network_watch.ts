/**
 * When the network comes back, a retry should not wait for the rest of its back-off, and an open stream may be dead. This tells both
 * that the network may have changed. Start at `changed`.
 */
import { linkedController } from "../../rules/util/abort.js";
import { sleep } from "../../time/timer.js";
import { FIRST_DELAY_MS } from "./retry.js";

/** Waits at most `delayMs` before a retry, or until the signal aborts. First it tells `onStart` how long it will wait. */
export type Pause = (delayMs: number, signal?: AbortSignal, onStart?: (lengthMs: number) => void) => Promise<void>;

export class NetworkWatch {
  readonly #listeners = new Set<() => void>();
  /** Each change makes a new object, so that two changes in one millisecond differ. */
  #lastChange = { atMs: -Infinity };

  /** Ends all pauses and calls all listeners. It runs by itself when the browser goes online. */
  readonly changed = (): void => {
    this.#lastChange = { atMs: Date.now() };
    for (const listener of [...this.#listeners]) listener();
  };

  /** Calls `listener` at each change, until the returned function is called. */
  listen(listener: () => void): () => void {
    this.#listeners.add(listener);
    this.#followBrowser();
    return () => {
      this.#listeners.delete(listener);
      this.#followBrowser();
    };
  }

  /**
   * Call this before an attempt. It returns the pause before the next one, which a change ends. That holds
   * during the attempt too: it may still fail because of the old network.
   *
   * A browser can fire `online` before its network works. So the back-off then begins again: no pause is longer than the
   * time since then.
   */
  nextPause(): Pause {
    const lastChange = this.#lastChange;
    return async (delayMs, signal, onStart) => {
      if (lastChange !== this.#lastChange) return onStart?.(0);
      const longestMs = Math.max(FIRST_DELAY_MS, Math.abs(Date.now() - lastChange.atMs));
      const lengthMs = Math.min(delayMs, longestMs);
      // Begin first, so that a change from inside `onStart` ends this pause too.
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

  /** Listens for `online` only while somebody needs it, so that an idle connection can be garbage-collected. */
  #followBrowser(): void {
    // workerd never sends the event, and a listener would keep the memory of a Durable Object that was reset.
    if (typeof globalThis.addEventListener !== "function" || "WebSocketPair" in globalThis) return;
    if (this.#listeners.size > 0) globalThis.addEventListener("online", this.changed);
    else globalThis.removeEventListener("online", this.changed);
  }
}
