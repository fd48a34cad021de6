/**
 * Decides which tab gets the single subscription to *deliveries* (unacknowledged messages). Several tabs may want to
 * read an endpoint's messages, but only one may handle each. Runs in the tab that runs the engine.
 *
 * The highest-ranked reader is active, and the others wait inside `next`. A reader that is handling a delivery stays
 * active until it requests the next one, so two tabs never handle the same message concurrently.
 */
import { whenSettled } from "../rules/util/when_settled.js";
import type { StoreServices } from "../services/store_services.js";
import { Deferred } from "../rules/util/deferred.js";

/** One loop over `Endpoint.messages`. */
export interface DeliveryReader {
  /**
   * The reader's priority: the loop's start time if it set `takeOver`, so that the newest such loop wins, and 0
   * otherwise.
   */
  readonly rank: number;
}

export class DeliveryReaders {
  readonly #endpoint: StoreServices;
  /** The readers, at most one per tab, in ascending order of rank and then of arrival. */
  #readers: DeliveryReader[] = [];
  #active: { readonly reader: DeliveryReader; isHandling: boolean } | undefined;
  /** Resolves with the id of the active reader's subscription on the endpoint. */
  #subscription: Promise<unknown> = Promise.resolve();
  #changed = new Deferred();

  constructor(endpoint: StoreServices) {
    this.#endpoint = endpoint;
  }

  get isEmpty(): boolean {
    return this.#readers.length === 0;
  }

  join(reader: DeliveryReader): void {
    this.#readers = [...this.#readers, reader].sort((one, other) => one.rank - other.rank);
    this.#chooseActive();
  }

  leave(reader: DeliveryReader): void {
    this.#readers = this.#readers.filter((other) => other !== reader);
    this.#chooseActive();
  }

  /**
   * Waits until `reader` is active and a delivery is available, and returns the delivery. Returns `undefined` if the
   * reader has left or the endpoint has ended.
   */
  async next(reader: DeliveryReader): Promise<unknown> {
    if (this.#active?.reader === reader) {
      this.#active.isHandling = false;
      this.#chooseActive();
    }
    while (this.#readers.includes(reader)) {
      const active = this.#active;
      if (active?.reader === reader) {
        const delivery = await this.#endpoint.call("next", [await this.#subscription]);
        active.isHandling = true;
        if (this.#active === active) return delivery;
      } else await this.#changed.promise;
    }
    return undefined;
  }

  #chooseActive(): void {
    this.#changed.resolve();
    this.#changed = new Deferred();
    const active = this.#active;
    const reader = this.#readers.at(-1);
    if (active?.reader === reader || (active?.isHandling === true && this.#readers.includes(active.reader))) return;
    this.#active = reader && { reader, isHandling: false };
    // Resubscribe, so that the new reader starts at the oldest unacknowledged delivery.
    //
    // Expected: `closed`, if the endpoint has ended and so has no subscription to cancel.
    this.#subscription = this.#subscription
      .then((id) => active && this.#endpoint.call("unsubscribe", [id]))
      .catch(() => undefined)
      .then(() => reader && this.#endpoint.call("subscribe", []));
    // If subscribing fails, `next` reports the error.
    void whenSettled(this.#subscription);
  }
}
