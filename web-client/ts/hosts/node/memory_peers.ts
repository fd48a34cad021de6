/**
 * The lock and channels for endpoints in one thread that share an in-memory store. Like browser tabs, they use the lock
 * to elect the *store owner*, which runs the agent, and the channels to communicate with it.
 */
import { setImmediate } from "node:timers";
import type { Channel, PeerConnector } from "../host.js";
import { abortable } from "../../rules/util/abort.js";
import { Deferred } from "../../rules/util/deferred.js";
import { startTimer } from "../../time/timer.js";

interface Listener {
  readonly tab: string | undefined;
  readonly onMessage: (message: unknown) => void;
}

export class MemoryPeers implements PeerConnector {
  readonly #listeners = new Set<Listener>();
  /** Resolves once the current holder of the lock and all current waiters have released it. */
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

  async acquireOwnership(signal: AbortSignal): Promise<() => void> {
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

  /**
   * Acquires the store's lock like `acquireOwnership`, but resolves with `undefined` if the lock is still held after
   * `waitMs`.
   */
  tryAcquireOwnership(waitMs: number): Promise<(() => void) | undefined> {
    const deadline = new AbortController();
    const cancel = startTimer(() => deadline.abort(), waitMs);
    // Expected: `acquireOwnership` rejects with an AbortError when the deadline passes, which is reported as
    // `undefined`.
    return this.acquireOwnership(deadline.signal)
      .catch(() => undefined)
      .finally(cancel);
  }

  // No liveness tracking is needed: an endpoint in this thread cannot die unnoticed, and notifies the store owner when
  // it leaves.

  async markAlive(): Promise<() => void> {
    return () => undefined;
  }

  onTabLeft(): void {}

  waitForDeadTabDetection(): Promise<unknown> {
    return new Promise((resolve) => setImmediate(resolve));
  }
}
