// Counts network trips. A time divided by a link's delay would include work, which differs between machines. So the
// links run in lockstep: they hold what the clients send until every process is quiet, and then let it all pass, with
// its answers. That is one trip.

import { until } from "../../support/until.mjs";
import { waitUntilQuiet } from "./quiet.mjs";

const TRIPS_MAX = 30;
const ATTEMPTS = 3;

export class Lockstep {
  #relays;
  #releases;
  /** The new connections that wait for TCP and TLS, each with the trip on which its first bytes pass. */
  #connecting = [];
  #trips = 0;

  /** Holds `relays` until this is disposed of. A new connection first waits for its relay's `connectionTrips`. */
  constructor(...relays) {
    this.#relays = relays;
    for (const relay of relays)
      relay.connect = () =>
        new Promise((resolve) => this.#connecting.push({ trip: this.#trips + relay.connectionTrips + 1, resolve }));
    this.#hold();
  }

  /**
   * Makes trips until `isDone`, and prints the calls that were sent for each. Returns the number of all trips so far.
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
 * Returns the trips that `count` finds. Above `budget` it counts again, and takes the fewest. On a very slow machine, a
 * client can give up on a call that is held, and repeat it. A trip that the code needs shows in every attempt.
 */
export async function fewestTrips(budget, count) {
  let fewest = Infinity;
  for (let attempt = 0; attempt < ATTEMPTS && fewest > budget; attempt += 1) fewest = Math.min(fewest, await count());
  return fewest;
}
