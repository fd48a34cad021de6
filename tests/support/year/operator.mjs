// @ts-nocheck
// The operator of an `ObjectShop`, who follows the guides: `conclave operate backup`, `restore` and `erase-user`, and a successor.
//
// A command ends before the next event begins. `kill` interrupts its first run, which is then repeated.

import { DAY, HOUR, SECOND } from "./scheduler.mjs";

/** How long an erased user stays away. She may then return, with new devices. */
const ABSENCE_MS = 60 * DAY;

export class Operator {
  /** Oldest first. */
  backups = [];
  #world;
  #shop;
  #erasures = [];

  constructor(world) {
    [this.#world, this.#shop] = [world, world.shop];
  }

  /** The latest erasure of each user who has not returned. */
  get erasures() {
    const latest = new Map(this.#erasures.map((erasure) => [erasure.user, erasure]));
    return [...latest.values()].filter(({ until }) => this.#world.time.now < until);
  }

  /** When the object last forgot a user, and with her what it had reported of her. */
  erasedAt(user) {
    return this.#erasures.findLast((erasure) => erasure.user === user && erasure.endedAt)?.endedAt;
  }

  /** It works also while the agent is down. */
  async backUp() {
    const { model, object } = this.#shop;
    const backup = { expected: model.copy(), entries: [] };
    for (let after; after !== null; ) {
      const page = await object.operatorCalls.copy({ after });
      backup.entries.push(...JSON.parse(JSON.stringify(page.entries)));
      after = page.next;
    }
    this.backups.push(backup);
  }

  /** The page gets the new name too, so each open tab loads it again. */
  startSuccessor({ isLost }) {
    const world = this.#world;
    const open = world.devices.filter(({ isOpen }) => isOpen);
    for (const device of open) device.close();
    world.decisions = [];
    this.#shop.startSuccessor({ isLost });
    for (const device of open) device.open();
  }

  /** With `kill`, the object crashes after that many entries. */
  async restore({ expected, entries }, kill) {
    const shop = this.#shop;
    await this.#untilCallsSettle();
    const finish = shop.model.restore(expected, shop.address, shop.requests);
    const add = async (some) => {
      for (const entry of some) await this.#call((calls) => calls.restore(entry));
    };
    for (const erasure of this.erasures) erasure.isDone = false;
    if (kill !== undefined) {
      await add(entries.slice(0, kill));
      shop.running[0]?.crash();
    }
    await add(entries);
    finish();
    // The backup may be older than an erasure.
    for (const { user, receipts } of this.erasures) await this.erase(user, { receipts });
  }

  /** With `kill`, the object crashes after that many writes. */
  async erase(user, { receipts, kill }) {
    const world = this.#world;
    const shop = this.#shop;
    await this.#untilCallsSettle();
    const erasure = { user, receipts, until: world.time.now + ABSENCE_MS, isDone: false };
    this.#erasures.push(erasure);
    const devices = world.registry.lookUp(user).devices.map(({ agent }) => agent);
    for (const device of devices) world.retire(device);
    if (receipts) shop.model.erase(user);
    if (kill !== undefined && shop.running.length > 0) shop.running[0].writesLeft = kill;
    const giveUpAt = world.time.now + HOUR;
    while (!(await this.#call((calls) => calls.erase({ user, devices, receipts }))).isDone)
      if (world.time.now > giveUpAt) throw new Error(`the erasure of ${user} does not end`);
    world.registry.erase(user);
    // Such an approval goes on, and its receipt will name her for ever.
    const isShared = ({ key, to }) => to.length > 1 && to.includes(user) && shop.hasValuesOf(key);
    Object.assign(erasure, { isDone: true, endedAt: world.time.now, isInTeam: shop.requests.values().some(isShared) });
  }

  /** The app must not ask a user while she is being erased, and the model must know whether a key is taken. */
  async #untilCallsSettle() {
    const isWaiting = ({ process }) => this.#shop.running.includes(process);
    this.#shop.downMs = SECOND;
    while (this.#world.calls.values().some(isWaiting)) await this.#world.pass(SECOND);
  }

  /** Repeats a call until the object answers it. An error that says to try again counts as an empty answer. */
  async #call(call) {
    const world = this.#world;
    const shop = this.#shop;
    for (;;) {
      if (shop.running.length === 0) shop.start(0);
      const [process] = shop.running;
      let answer;
      call(shop.object.operatorCalls).then(
        (value) => (answer = value),
        (error) => (error.retryable ? (answer = {}) : world.fail(error)),
      );
      await world.time.advance(0);
      while (answer === undefined && process.isRunning) await world.pass(SECOND);
      if (answer !== undefined) return answer;
    }
  }
}
