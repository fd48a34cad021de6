/**
 * Decides which tab gets the endpoint's one subscription to deliveries. Runs in the owner.
 *
 * The reader with the highest rank has the turn, and the others wait inside `next`. A reader that is handling a delivery keeps the
 * turn until it asks for the next one, so two tabs never handle one message at once.
 */
import type { LocalEndpoint } from "../owner/local_endpoint.js";
import { Deferred } from "../../rules/util/deferred.js";

/** One iteration of `Endpoint.messages`. */
export interface Reader {
  readonly rank: number;
}

export class Readers {
  readonly #endpoint: LocalEndpoint;
  /** Ascending by rank, then by arrival. It has at most one reader for each tab. */
  #line: Reader[] = [];
  #turn: { readonly reader: Reader; isHandling: boolean } | undefined;
  /** The id of the turn's subscription at the endpoint. */
  #subscription: Promise<unknown> = Promise.resolve();
  #changed = new Deferred();

  constructor(endpoint: LocalEndpoint) {
    this.#endpoint = endpoint;
  }

  get isEmpty(): boolean {
    return this.#line.length === 0;
  }

  join(reader: Reader): void {
    this.#line = [...this.#line, reader].sort((one, other) => one.rank - other.rank);
    this.#passTurn();
  }

  leave(reader: Reader): void {
    this.#line = this.#line.filter((other) => other !== reader);
    this.#passTurn();
  }

  /** Waits for the reader's turn and for a delivery. Returns `undefined` when the reader has left or the endpoint has ended. */
  async next(reader: Reader): Promise<unknown> {
    if (this.#turn?.reader === reader) {
      this.#turn.isHandling = false;
      this.#passTurn();
    }
    while (this.#line.includes(reader)) {
      const turn = this.#turn;
      if (turn?.reader === reader) {
        const delivery = await this.#endpoint.call("next", [await this.#subscription]);
        turn.isHandling = true;
        if (this.#turn === turn) return delivery;
      } else await this.#changed.promise;
    }
    return undefined;
  }

  #passTurn(): void {
    this.#changed.resolve();
    this.#changed = new Deferred();
    const [turn, reader] = [this.#turn, this.#line.at(-1)];
    if (turn?.reader === reader || (turn?.isHandling === true && this.#line.includes(turn.reader))) return;
    this.#turn = reader && { reader, isHandling: false };
    // A new subscription starts at the oldest unacknowledged delivery. An endpoint that has ended has none to cancel.
    this.#subscription = this.#subscription
      .then((id) => turn && this.#endpoint.call("unsubscribe", [id]))
      .catch(() => undefined)
      .then(() => reader && this.#endpoint.call("subscribe", []));
    // `next` reports a failure.
    this.#subscription.catch(() => undefined);
  }
}
