// Counts network round trips. Dividing the elapsed time by the link's latency would include processing time, which
// varies between machines. Instead, the links run in lockstep: they buffer what the clients send until every process is
// idle, then release it all and let the responses through. Each such step is one round trip.

import { until } from "../../support/until.mjs";
import { waitUntilQuiet } from "./quiet.mjs";

const TRIPS_MAX = 30;
const ATTEMPTS = 3;

export class Lockstep {
  #relays;
  #releases;
  /**
   * New connections that are waiting for their TCP and TLS handshakes, each with the round trip on which its first
   * bytes are released.
   */
  #connecting = [];
  #trips = 0;

  /**
   * Buffers the outgoing traffic of `relays` until this object is disposed. A new connection is first delayed by its
   * relay's `connectionTrips`.
   */
  constructor(...relays) {
    this.#relays = relays;
    for (const relay of relays)
      relay.connect = () =>
        new Promise((resolve) => this.#connecting.push({ trip: this.#trips + relay.connectionTrips + 1, resolve }));
    this.#hold();
  }

  /**
   * Advances one round trip at a time until `isDone` returns true, printing the calls sent in each. Returns the total
   * number of round trips so far.
   */
  async stepUntil(isDone) {
    while (this.#trips <= TRIPS_MAX) {
      await until("a call, or the end", () => this.#isHolding() || isDone());
      await waitUntilQuiet();
      if (await isDone()) return this.#trips;
      this.#advanceTrip();
    }
    throw new Error(`the work has not ended after ${TRIPS_MAX} trips`);
  }

  #hold() {
    for (const relay of this.#relays) relay.events = [];
    this.#releases = this.#relays.map((relay) => relay.holdSent());
  }

  #isHolding() {
    return (
      this.#connecting.length > 0 || this.#relays.some(({ events }) => events.some(({ what }) => what === "sends"))
    );
  }

  #advanceTrip() {
    this.#trips += 1;
    const calls = Map.groupBy(
      this.#relays.flatMap((relay) => relay.calls),
      String,
    );
    const listed = [...calls].map(([call, { length }]) => `${length} ${call}`).join(", ");
    console.error(`${String(this.#trips).padStart(6)}  ${listed || "files, frames or a handshake"}`);
    this.#release(this.#trips);
    this.#hold();
  }

  #release(lastTrip) {
    for (const release of this.#releases) release();
    for (const { trip, resolve } of this.#connecting) if (trip <= lastTrip) resolve();
    this.#connecting = this.#connecting.filter(({ trip }) => trip > lastTrip);
  }

  [Symbol.dispose]() {
    for (const relay of this.#relays) relay.connect = undefined;
    this.#release(Infinity);
  }
}

/**
 * Returns the number of round trips measured by `count`. If it exceeds `budget`, measures again and keeps the minimum,
 * because on a very slow machine a client can time out on a buffered call and retry it. A round trip that the code
 * really needs appears in every attempt.
 */
export async function fewestTrips(budget, count) {
  let fewest = Infinity;
  for (let attempt = 0; attempt < ATTEMPTS && fewest > budget; attempt += 1) fewest = Math.min(fewest, await count());
  return fewest;
}
