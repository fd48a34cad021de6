/**
 * Several endpoints of one thread can open the same store in memory. As browser tabs do, they need a lock to choose the one that runs the
 * agent, the *owner*, and channels to reach it. This provides both inside the thread.
 */
import { setImmediate } from "node:timers";
import type { Channel, Peers } from "../host.js";
import { abortable } from "../../rules/util/abort.js";
import { Deferred } from "../../rules/util/deferred.js";
import { startTimer } from "../../time/timer.js";

interface Listener {
  readonly tab: string | undefined;
  readonly onMessage: (message: unknown) => void;
}

export class MemoryPeers implements Peers {
  readonly #listeners = new Set<Listener>();
  /** Resolves when the lock's present holder and all who wait for it have released it. */
  #free: Promise<unknown> = Promise.resolve();

  channel(tab: string | undefined, onMessage: (message: unknown) => void): Channel {
    const own = { tab, onMessage };
    this.#listeners.add(own);
    return {
      postMessage: (message) => {
        for (const other of this.#listeners) {
          if (other === own || other.tab !== tab) continue;
          const copy = structuredClone(message);
          setImmediate(() => this.#listeners.has(other) && other.onMessage(copy));
        }
      },
      close: () => this.#listeners.delete(own),
    };
  }

  async own(signal: AbortSignal): Promise<() => void> {
    const previous = this.#free;
    const released = new Deferred();
    this.#free = previous.then(() => released.promise);
    try {
      await abortable(previous, signal);
      signal.throwIfAborted();
    } catch (reason) {
      released.resolve();
      throw reason;
    }
    return released.resolve;
  }

  /** Like `own`, but resolves with `undefined` if the lock is still taken after `waitMs`. */
  ownWithin(waitMs: number): Promise<(() => void) | undefined> {
    const deadline = new AbortController();
    const cancel = startTimer(() => deadline.abort(), waitMs);
    // Expected: the deadline's AbortError.
    return this.own(deadline.signal)
      .catch(() => undefined)
      .finally(cancel);
  }

  // An endpoint of this thread cannot die unseen: it tells the owner when it leaves.

  async enter(): Promise<() => void> {
    return () => undefined;
  }

  onLeft(): void {}

  flush(): Promise<unknown> {
    return new Promise((resolve) => setImmediate(resolve));
  }
}
