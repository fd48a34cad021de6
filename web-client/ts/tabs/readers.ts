/**
 * Several tabs may want to read an endpoint's messages, but only one may handle each. This runs in the tab that has the engine, and decides
 * which tab gets the one subscription to *deliveries*, the unacknowledged messages.
 *
 * The reader with the highest rank is active, and the others wait inside `next`. A reader that is handling a delivery stays active until it
 * asks for the next one, so two tabs never handle one message at once.
 */
import { settlementOf } from "../rules/util/settlement.js";
import type { LocalEndpoint } from "../owner/local_endpoint.js";
import { Deferred } from "../rules/util/deferred.js";

/** One iteration of `Endpoint.messages`. */
export interface Reader {
  /** The time at which the loop began, if it has `takeOver`, so the newest such loop wins. Otherwise 0. */
  readonly rank: number;
}

export class Readers {
  readonly #endpoint: LocalEndpoint;
  /** Ascending by rank, then by arrival. It has at most one reader for each tab. */
  #readers: Reader[] = [];
  #active: { readonly reader: Reader; isHandling: boolean } | undefined;
  /** The id of the active reader's subscription at the endpoint. */
  #subscription: Promise<unknown> = Promise.resolve();
  #changed = new Deferred();

  constructor(endpoint: LocalEndpoint) {
    this.#endpoint = endpoint;
  }

  get isEmpty(): boolean {
    return this.#readers.length === 0;
  }

  join(reader: Reader): void {
    this.#readers = [...this.#readers, reader].sort((one, other) => one.rank - other.rank);
    this.#chooseActive();
  }

  leave(reader: Reader): void {
    this.#readers = this.#readers.filter((other) => other !== reader);
    this.#chooseActive();
  }

  /** Waits until the reader is active and has a delivery. Returns `undefined` when the reader has left or the endpoint has ended. */
  async next(reader: Reader): Promise<unknown> {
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
    // A new subscription starts at the oldest unacknowledged delivery.
    // Expected: `closed`, from an endpoint that has ended and has no subscription to cancel.
    this.#subscription = this.#subscription
      .then((id) => active && this.#endpoint.call("unsubscribe", [id]))
      .catch(() => undefined)
      .then(() => reader && this.#endpoint.call("subscribe", []));
    // `next` reports a failure.
    void settlementOf(this.#subscription);
  }
}
