/**
 * A tab that does not get the store's lock must find the tab that has it, the *owner*, and must not wait for ever if that tab never
 * answers. This sends `hello`, limits the wait, and has the channel on which the owner answers.
 */
import { Deferred } from "../rules/util/deferred.js";
import type { Channel } from "../hosts/host.js";
import { type TabMessage, withVersion } from "./protocol.js";

/** How long a tab waits for the first message from the store's owner. */
const OWNER_WAIT_MS = 10_000;

/** How long a tab that does not share waits for the lock. After a reload, the old page may still hold it. */
const LOCK_WAIT_MS = 1500;

interface OwnerSearchOptions {
  /** A random name for this tab. */
  readonly tab: string;
  readonly isShared: boolean;
  readonly storeChannel: Channel;
  /** The channel between this tab and the owner. The search closes it. */
  readonly ownChannel: Channel;
}

export class OwnerSearch {
  readonly #options: OwnerSearchOptions;
  readonly #timerStopped = new Deferred();
  /** Set while the owner is this page's own worker. */
  #sendToWorker: Channel["postMessage"] | undefined;

  constructor(options: OwnerSearchOptions) {
    this.#options = options;
  }

  sendHello(): void {
    const { tab, isShared, storeChannel } = this.#options;
    if (isShared) storeChannel.postMessage(withVersion({ kind: "hello", tab }));
  }

  /** An owner has welcomed this tab: on its worker's port if `sendToWorker` is given, or else on its channel. Calls go the same way. */
  welcomed(sendToWorker: Channel["postMessage"] | undefined): void {
    this.#sendToWorker = sendToWorker;
  }

  sendToOwner(message: TabMessage): void {
    if (this.#sendToWorker !== undefined) this.#sendToWorker(withVersion(message));
    else this.#options.ownChannel.postMessage(withVersion(message));
  }

  /** Calls `onTimeout` unless {@link stopTimer} is called in time, or has been called already. */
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
