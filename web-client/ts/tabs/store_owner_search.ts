/**
 * Finds the store owner (the tab that holds the store's lock) on behalf of a tab that did not get the lock. Sends
 * `hello`, holds the channel on which the owner responds, and applies a timeout in case it never does.
 */
import { Deferred } from "../rules/util/deferred.js";
import type { Channel } from "../hosts/host.js";
import { type TabMessage, withVersion } from "./protocol.js";

/** How long a tab waits for the first message from the store's owner. */
const OWNER_WAIT_MS = 10_000;

/** How long a tab that does not share its store waits for the lock. After a reload, the old page may still hold it. */
const LOCK_WAIT_MS = 1500;

interface StoreOwnerSearchOptions {
  /** A random id for this tab. */
  readonly tab: string;
  readonly isShared: boolean;
  readonly storeChannel: Channel;
  /** The channel between this tab and the store owner. `StoreOwnerSearch.close` closes it. */
  readonly ownChannel: Channel;
}

export class StoreOwnerSearch {
  readonly #options: StoreOwnerSearchOptions;
  readonly #timerStopped = new Deferred();
  /** Sends a message over the port to this page's own worker. Set only while that worker is the store owner. */
  #sendToWorker: Channel["postMessage"] | undefined;

  constructor(options: StoreOwnerSearchOptions) {
    this.#options = options;
  }

  sendHello(): void {
    const { tab, isShared, storeChannel } = this.#options;
    if (isShared) storeChannel.postMessage(withVersion({ kind: "hello", tab }));
  }

  /**
   * Records how the store owner's `welcome` arrived, so that calls take the same route: the worker's port if
   * `sendToWorker` is given, and this tab's channel otherwise.
   */
  onWelcome(sendToWorker: Channel["postMessage"] | undefined): void {
    this.#sendToWorker = sendToWorker;
  }

  sendToOwner(message: TabMessage): void {
    if (this.#sendToWorker !== undefined) this.#sendToWorker(withVersion(message));
    else this.#options.ownChannel.postMessage(withVersion(message));
  }

  /**
   * Starts the timeout for finding a store owner. `onTimeout` is called when it expires, unless {@link stopTimer} has
   * been called by then, even before this call.
   */
  startTimer(onTimeout: () => void): void {
    const { isShared } = this.#options;
    const timer = setTimeout(onTimeout, isShared ? OWNER_WAIT_MS : LOCK_WAIT_MS);
    void this.#timerStopped.promise.then(() => clearTimeout(timer));
  }

  stopTimer(): void {
    this.#timerStopped.resolve();
  }

  close(): void {
    this.stopTimer();
    this.#options.ownChannel.close();
  }
}
