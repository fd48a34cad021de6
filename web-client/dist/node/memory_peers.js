/** Connects the endpoints of one thread that share a store in memory. */
import { setImmediate } from "node:timers";
import { abortable } from "../util/abort.js";
import { Deferred } from "../util/deferred.js";
import { startTimer } from "../util/timer.js";
export class MemoryPeers {
  #listeners = new Set();
  /** Resolves when the lock's present holder and all who wait for it have released it. */
  #free = Promise.resolve();
  channel(tab, onMessage) {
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
  async own(signal) {
    const [turn, released] = [this.#free, new Deferred()];
    this.#free = turn.then(() => released.promise);
    try {
      await abortable(turn, signal);
      signal.throwIfAborted();
    } catch (reason) {
      released.resolve();
      throw reason;
    }
    return released.resolve;
  }
  /** Like `own`, but resolves with `undefined` if the lock is still taken after `waitMs`. */
  ownWithin(waitMs) {
    const deadline = new AbortController();
    const cancel = startTimer(() => deadline.abort(), waitMs);
    return this.own(deadline.signal)
      .catch(() => undefined)
      .finally(cancel);
  }
  // An endpoint of this thread cannot die unseen: it tells the owner when it leaves.
  async enter() {
    return () => undefined;
  }
  onLeft() {}
  flush() {
    return new Promise((resolve) => setImmediate(resolve));
  }
}
