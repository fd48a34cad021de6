// @ts-nocheck
// Simulates the operator of an `ObjectShop` running `conclave operate erase-user`. The command finishes before the next
// event starts.

import { DAY, HOUR, SECOND } from "./scheduler.mjs";

/** How long an erased user stays away. After that, the user may return with new devices. */
const ABSENCE_MS = 60 * DAY;

export class Operator {
  #world;
  #shop;
  #erasures = [];

  constructor(world) {
    [this.#world, this.#shop] = [world, world.shop];
  }

  /** The latest erasure of each user who was erased within the last `ABSENCE_MS`. */
  get erasures() {
    const latest = new Map(this.#erasures.map((erasure) => [erasure.user, erasure]));
    return [...latest.values()].filter(({ at }) => this.#world.time.now < at + ABSENCE_MS);
  }

  /** The start time of the most recent erasure, or 0 if there has been none. */
  get lastErasureAt() {
    return this.#erasures.at(-1)?.at ?? 0;
  }

  /** Erases `user`. If `kill` is given, the object crashes after that many writes. */
  async erase(user, kill) {
    const world = this.#world;
    const shop = this.#shop;
    await this.#untilCallsSettle();
    const erasure = { user, at: world.time.now, isDone: false };
    this.#erasures.push(erasure);
    const devices = world.registry.lookUp(user).devices.map(({ agent }) => agent);
    for (const device of devices) world.retire(device);
    if (kill !== undefined && shop.running.length > 0) shop.running[0].writesLeft = kill;
    const giveUpAt = world.time.now + HOUR;
    while (!(await this.#call({ user, devices })).isDone)
      if (world.time.now > giveUpAt) throw new Error(`the erasure of ${user} does not end`);
    world.registry.erase(user);
    erasure.isDone = true;
  }

  /** Waits for the shop's pending calls to settle, because the app must not write to a user who is being erased. */
  async #untilCallsSettle() {
    const isWaiting = ({ process }) => this.#shop.running.includes(process);
    this.#shop.downMs = SECOND;
    while (this.#world.calls.values().some(isWaiting)) await this.#world.pass(SECOND);
  }

  /**
   * Calls the object's `erase`, retrying after a crash until the object responds. A retryable error is treated as an
   * empty response.
   */
  async #call(erasure) {
    const world = this.#world;
    const shop = this.#shop;
    for (;;) {
      if (shop.running.length === 0) shop.start(0);
      const [process] = shop.running;
      let answer;
      shop.object.erase(erasure).then(
        (value) => (answer = value),
        (error) => (error.retryable ? (answer = {}) : world.fail(error)),
      );
      await world.time.advance(0);
      while (answer === undefined && process.isRunning) await world.pass(SECOND);
      if (answer !== undefined) return answer;
    }
  }
}
