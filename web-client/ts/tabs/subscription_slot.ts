/**
 * An endpoint has at most one loop that reads its messages. After a hot reload, the replaced code still has its endpoint and its loop,
 * on the same store. So a loop that takes over also ends the loops of this context's other endpoints of that store.
 */
import type { Log } from "../rules/log/log.js";
import type { Host } from "../hosts/host.js";
import { alreadyListening } from "./call_errors.js";
import type { RpcClient } from "./rpc_client.js";
import { TabSubscription } from "./subscription.js";

/**
 * A slot holds one endpoint's loop. These are the open slots of each host. The map is weak, because a Durable Object that is reset never
 * closes its slot.
 */
const slots = new WeakMap<Host, Set<SubscriptionSlot>>();

export class SubscriptionSlot {
  readonly #store: string;
  readonly #log: Log;
  /** The slots of the same host, including this one. */
  readonly #neighbours: Set<SubscriptionSlot>;
  #subscription: TabSubscription | undefined;

  constructor(host: Host, store: string, log: Log) {
    this.#store = store;
    this.#log = log;
    this.#neighbours = (slots.get(host) ?? new Set()).add(this);
    slots.set(host, this.#neighbours);
  }

  /** `connected` gives the current connection to the tab that runs the engine (the *owner*), or the next one. */
  subscribe(takesOver: boolean, connected: () => Promise<RpcClient>): TabSubscription {
    if (takesOver) {
      // These loops end and do not pause: code that a hot reload has replaced must never run again.
      for (const slot of this.#neighbours)
        if (slot.#store === this.#store) slot.#subscription?.cancel().catch(this.#log.onFailure("unsubscribing"));
    } else if (this.#subscription !== undefined) throw alreadyListening();
    const free = (): void => {
      if (this.#subscription === subscription) this.#subscription = undefined;
    };
    // The time tells every later owner which reader is the newest.
    const subscription = new TabSubscription(connected, free, takesOver ? Date.now() : undefined);
    this.#subscription = subscription;
    return subscription;
  }

  /** Call this when the acknowledgment of a token is stored. */
  forget(token: string): void {
    this.#subscription?.forget(token);
  }

  close(): void {
    this.#neighbours.delete(this);
  }
}
