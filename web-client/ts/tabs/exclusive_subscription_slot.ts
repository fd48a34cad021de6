/**
 * Limits each endpoint to one message-reading loop. After a hot reload, the replaced code still has its own endpoint
 * and loop on the same store, so a loop that takes over also ends the loops of that store's other endpoints in this
 * JavaScript context.
 */
import type { Log } from "../rules/log/log.js";
import type { StorageHost } from "../hosts/host.js";
import { alreadyListeningError } from "./call_errors.js";
import type { RpcClient } from "./rpc_client.js";
import { TabSubscription } from "./subscription.js";

/**
 * The open slots of each `StorageHost` (the platform's provider of storage and locks), where a slot holds one
 * endpoint's message loop. The map is weak because a Durable Object that is reset never closes its slot.
 */
const slots = new WeakMap<StorageHost, Set<ExclusiveSubscriptionSlot>>();

export class ExclusiveSubscriptionSlot {
  readonly #store: string;
  readonly #log: Log;
  /**
   * All open slots that share this slot's `StorageHost`, including this one. Each holds one endpoint's message loop.
   */
  readonly #neighbours: Set<ExclusiveSubscriptionSlot>;
  #subscription: TabSubscription | undefined;

  constructor(host: StorageHost, store: string, log: Log) {
    this.#store = store;
    this.#log = log;
    this.#neighbours = (slots.get(host) ?? new Set()).add(this);
    slots.set(host, this.#neighbours);
  }

  /**
   * Creates the endpoint's subscription to deliveries. Throws `already-listening` if it already has one and `takesOver`
   * is false. `connected` resolves with the current or next connection to the store owner.
   */
  subscribe(takesOver: boolean, connected: () => Promise<RpcClient>): TabSubscription {
    if (takesOver) {
      // End the other loops instead of pausing them, because code replaced by a hot reload must never run again.
      for (const slot of this.#neighbours)
        if (slot.#store === this.#store) slot.#subscription?.cancel().catch(this.#log.failureHandler("unsubscribing"));
    } else if (this.#subscription !== undefined) throw alreadyListeningError();
    const free = (): void => {
      if (this.#subscription === subscription) this.#subscription = undefined;
    };
    // Use the current time as the reader's rank (its priority), so that any later store owner can tell which reader is
    // the newest.
    const subscription = new TabSubscription(connected, free, takesOver ? Date.now() : undefined);
    this.#subscription = subscription;
    return subscription;
  }

  /** Stops tracking a delivery's token. Call it once the acknowledgement has been stored. */
  forgetDelivery(token: string): void {
    this.#subscription?.forgetDelivery(token);
  }

  close(): void {
    this.#neighbours.delete(this);
  }
}
