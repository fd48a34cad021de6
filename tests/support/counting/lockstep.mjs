// Counts network round trips. Dividing the elapsed time by the link's latency would include processing time, which
// varies between machines. Instead, the links run in lockstep: they buffer what the clients send until every process is
// idle, then release it all and let the responses through. Each such step is one round trip. The entry point is
// `countTrips`.

/** @import { Relay } from "../relay.mjs" */
import { until } from "../until.mjs";
import { waitUntilQuiet } from "./quiet.mjs";

const TRIPS_MAX = 30;

class Lockstep {
  #relays;
  /** @type {(() => void)[]} */
  #releases = [];
  /**
   * New connections that are waiting for their TCP and TLS handshakes, each with the round trip on which its first
   * bytes are released.
   * @type {{ trip: number, resolve: () => void }[]}
   */
  #connecting = [];
  /** @type {string[]} A description of the calls in each round trip so far. */
  trips = [];

  /**
   * Buffers the outgoing traffic of `relays` until `stop` is called. A new connection is first delayed by its relay's
   * `connectionTrips`.
   * @param {Relay[]} relays
   */
  constructor(relays) {
    this.#relays = relays;
    for (const relay of relays)
      relay.connect = () =>
        new Promise((resolve) =>
          this.#connecting.push({ trip: this.trips.length + relay.connectionTrips + 1, resolve }),
        );
    this.#hold();
  }

  /**
   * Advances one round trip at a time until `isDone` returns true.
   * @param {() => unknown} isDone
   */
  async stepUntil(isDone) {
    while (this.trips.length <= TRIPS_MAX) {
      await until(`a call or the end, after ${JSON.stringify(this.trips)}`, () => this.#isHolding() || isDone());
      if (await isDone()) return;
      await waitForQuietLinks(this.#relays);
      if (await isDone()) return;
      this.#advanceTrip();
    }
    throw new Error(`the work has not ended after ${TRIPS_MAX} trips:\n${this.trips.join("\n")}`);
  }

  stop() {
    for (const relay of this.#relays) relay.connect = undefined;
    this.#release(Infinity);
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
    const calls = Map.groupBy(
      this.#relays.flatMap((relay) => relay.calls),
      String,
    );
    const listed = [...calls].map(([call, { length }]) => `${length} ${call}`).join(", ");
    this.trips.push(listed || "files, frames or a handshake");
    this.#release(this.trips.length);
    this.#hold();
  }

  /** @param {number} lastTrip */
  #release(lastTrip) {
    for (const release of this.#releases) release();
    for (const { trip, resolve } of this.#connecting) if (trip <= lastTrip) resolve();
    this.#connecting = this.#connecting.filter(({ trip }) => trip > lastTrip);
  }
}

/**
 * Resolves when every process is idle and nothing passes through `relays`.
 * @param {Relay[]} relays
 */
export function waitForQuietLinks(relays) {
  return waitUntilQuiet(() => relays.reduce((sum, { events }) => sum + events.length, 0));
}

/**
 * Runs `work` with `relays` in lockstep, until `isDone` returns true or, without it, until `work` resolves. Returns one
 * line for each round trip, which lists the calls sent in it.
 *
 * A step can take seconds on a busy machine, so the clients should run without timeouts (see `clocks.mjs`).
 * @param {Relay[]} relays @param {() => Promise<unknown>} work @param {() => unknown} [isDone]
 */
export async function countTrips(relays, work, isDone) {
  await waitForQuietLinks(relays);
  const links = new Lockstep(relays);
  let hasEnded = false;
  const working = work().finally(() => (hasEnded = true));
  const stepping = links.stepUntil(isDone ?? (() => hasEnded));
  try {
    await Promise.race([stepping, working.then(() => stepping)]);
  } finally {
    links.stop();
  }
  await working;
  return links.trips;
}
