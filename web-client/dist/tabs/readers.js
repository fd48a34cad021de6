import { Deferred } from "../util/deferred.js";
export class Readers {
  #endpoint;
  /** Ascending by rank, then by arrival. It has at most one reader for each tab. */
  #line = [];
  #turn;
  /** The id of the turn's subscription at the endpoint. */
  #subscription = Promise.resolve();
  #changed = new Deferred();
  constructor(endpoint) {
    this.#endpoint = endpoint;
  }
  get isEmpty() {
    return this.#line.length === 0;
  }
  join(reader) {
    this.#line = [...this.#line, reader].sort((one, other) => one.rank - other.rank);
    this.#passTurn();
  }
  leave(reader) {
    this.#line = this.#line.filter((other) => other !== reader);
    this.#passTurn();
  }
  /** Waits for the reader's turn and for a delivery. Returns `undefined` when the reader has left or the endpoint has ended. */
  async next(reader) {
    if (this.#turn?.reader === reader) {
      this.#turn.isHandling = false;
      this.#passTurn();
    }
    while (this.#line.includes(reader)) {
      const turn = this.#turn;
      if (turn?.reader === reader) {
        const delivery = await this.#endpoint.request("next", [await this.#subscription]);
        turn.isHandling = true;
        if (this.#turn === turn) return delivery;
      } else await this.#changed.promise;
    }
    return undefined;
  }
  #passTurn() {
    this.#changed.resolve();
    this.#changed = new Deferred();
    const [turn, reader] = [this.#turn, this.#line.at(-1)];
    if (turn?.reader === reader || (turn?.isHandling === true && this.#line.includes(turn.reader))) return;
    this.#turn = reader && { reader, isHandling: false };
    // A new subscription starts at the oldest unacknowledged delivery. An endpoint that has ended has none to cancel.
    this.#subscription = this.#subscription
      .then((id) => turn && this.#endpoint.request("unsubscribe", [id]))
      .catch(() => undefined)
      .then(() => reader && this.#endpoint.request("subscribe", []));
    // `next` reports a failure.
    this.#subscription.catch(() => undefined);
  }
}
