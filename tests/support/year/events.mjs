// @ts-nocheck
// The events that can occur in a simulated year. To add an event, add an entry to `EVENTS`.
//
// An event selects its device or process by a number, which `pick` maps onto the current candidates. If there are no
// candidates, the event does nothing. Every list of events is therefore valid, even after fast-check has removed some
// while shrinking.

import * as fc from "fast-check";
import { SOON_MS } from "./checkers.mjs";
import { DAY, HOUR, MINUTE, SECOND } from "./scheduler.mjs";
import { USERS } from "./world.mjs";

const [ANN, BEN, CEM, MAL] = USERS;

const weighted = (...pairs) => fc.oneof(...pairs.map(([weight, arbitrary]) => ({ weight, arbitrary })));
const upTo = (max) => fc.nat({ max });

export const which = upTo(999);
export const user = fc.constantFrom(ANN, BEN, CEM);
const faultMs = fc.constantFrom(5 * SECOND, 2 * MINUTE, HOUR);

/**
 * The pause after an event. Short pauses make events overlap, but most are long enough for the checkers to verify the
 * event's effects.
 */
const pauseMs = weighted([4, upTo(300)], [9, fc.constant(SOON_MS + SECOND)], [2, upTo(DAY)], [1, upTo(45 * DAY)]);

export const pick = (list, number) => list[number % list.length];
export const openDevices = ({ devices }) => devices.filter(({ isOpen, isRetired }) => isOpen && !isRetired);

/**
 * Returns one of the user's open devices. If none is open, reopens the user's newest usable device, or adds a new one.
 */
export function pickOpenDevice(world, user, which) {
  const open = openDevices(world).filter((device) => device.user === user);
  const usable = world.devicesOf(user).findLast(({ isCleared, isRetired }) => !isCleared && !isRetired);
  const device = pick(open, which) ?? usable ?? world.addDevice(user);
  device.open();
  return device;
}

/** Sends `count` posts from a device to the shop, without waiting between them. */
export function writeToShop({ shop }, { page }, count = 1) {
  for (let index = 0; index < count; index++) void page.write(shop.address);
}

export function shopWrites({ shop }, { to, which, count }) {
  const process = pick(shop.running, which);
  if (process) void shop.write(process, to, count);
}

export function restart({ shop }, { downMs, isCrash }) {
  shop.downMs = downMs;
  for (const process of shop.running) void (isCrash ? process.crash() : process.close());
}

/** Makes one of the shop's processes crash after `writes` more writes, in the middle of whatever it is doing then. */
function crashSoon({ shop }, { which, writes }) {
  shop.downMs = SECOND;
  if (shop.running.length > 0) pick(shop.running, which).writesLeft = writes;
}

function suspend(world, user, ms) {
  if (world.registry.suspended.has(user)) return;
  world.noteFault("suspension", { user, ms });
  world.setSuspended(user, true);
  world.time.after(ms, () => world.setSuspended(user, false));
}

function cutOffShop(world, ms) {
  if (!world.shop.engine.reachesDeployment) return;
  world.noteFault("outage", { ms });
  world.shop.engine.setNetwork(false);
  world.time.after(ms, () => world.shop.engine.setNetwork(true));
}

/** Takes the Registry down for `ms`. Because of exponential backoff, recovery can take as long again as the outage. */
function stopRegistry(world, ms) {
  if (world.registry.isDown) return;
  world.noteFault("registry", { ms, recoveryMs: ms + SOON_MS });
  world.registry.isDown = true;
  world.time.after(ms, () => (world.registry.isDown = false));
}

function exceedQuota(world, device, ms) {
  const side = world.shop.engine.sideAt(device.address);
  if (side.verdict !== "read") return;
  side.forceOverQuota(true);
  world.time.after(ms, () => side.forceOverQuota(false));
}

/** Makes the shop's handler throw on this user's messages for `ms`. Other users must not be delayed as a result. */
function failHandler(world, user, ms) {
  if (world.recoveredAt(["handler"], [user]) > world.time.now) return;
  world.noteFault("handler", { user, ms, recoveryMs: ms });
  world.shop.failsFor.add(user);
  world.time.after(ms, () => world.shop.failsFor.delete(user));
}

/** The faults that can occur between a device's message and the shop's reply. */
const OBSTACLES = {
  restart: (world) => restart(world, { downMs: 10 * SECOND, isCrash: true }),
  quota: (world, device) => exceedQuota(world, device, MINUTE),
  handler: (world, { user }) => failHandler(world, user, 3 * MINUTE),
  registry: (world) => stopRegistry(world, 2 * MINUTE),
  outage: (world) => cutOffShop(world, 2 * MINUTE),
};

export const disturbance = { user, which, obstacle: fc.constantFrom(...Object.keys(OBSTACLES)), afterMs: upTo(600) };

/**
 * Sends messages from a user to the shop, and injects a fault `afterMs` later, while the shop is replying. Resolves
 * with the user's device.
 */
export async function disturbReplies(world, { user, which, obstacle, afterMs }) {
  const device = pickOpenDevice(world, user, which);
  writeToShop(world, device, 3);
  await world.pass(afterMs);
  OBSTACLES[obstacle](world, device);
  await world.pass(3 * SECOND);
  return device;
}

/**
 * Makes the shop postpone its reply to a user: the user goes offline, and the shop fills their conversation up to the
 * limit on unfinished posts. Resolves with the user's device.
 */
export async function holdReply(world, { user, which }) {
  const device = pickOpenDevice(world, user, which);
  failHandler(world, user, 10 * SECOND);
  writeToShop(world, device);
  await world.pass(3 * SECOND);
  device.close();
  // Skip devices that the shop has not accepted, because a view hides their posts but the view checkers expect to see
  // every post.
  if (world.shop.accepts(device)) shopWrites(world, { to: device.address, which, count: world.limits.unfinishedPosts });
  await world.pass(SOON_MS);
  return device;
}

/** The events by name. Each entry is `[weight, argument arbitraries, action]`. */
export const EVENTS = {
  userWrites: [
    10,
    { user, which, count: fc.constantFrom(1, 1, 3) },
    (world, { user, which, count }) => writeToShop(world, pickOpenDevice(world, user, which), count),
  ],

  shopWrites: [5, { to: user, which, count: fc.constantFrom(1, 1, 8) }, shopWrites],

  /** Every open device writes to the shop at the same time. */
  rush: [2, {}, (world) => openDevices(world).forEach((device) => writeToShop(world, device, 2))],

  disturbReplies: [5, disturbance, disturbReplies],

  /**
   * The shop crashes at one of the writes caused by two incoming messages, for example between sending a reply and
   * acknowledging the message.
   */
  crashInReply: [
    3,
    { user, which, writes: fc.integer({ min: 1, max: 6 }) },
    (world, { user, which, writes }) => {
      crashSoon(world, { which: 0, writes });
      writeToShop(world, pickOpenDevice(world, user, which), 2);
    },
  ],

  /** A stolen device writes to the shop, and is retired before the shop has replied. */
  writeAndBeRetired: [2, disturbance, async (world, args) => world.retire((await disturbReplies(world, args)).address)],

  returnToHeldReply: [
    1,
    { user, which, awayMs: fc.constantFrom(MINUTE, HOUR, 2 * DAY) },
    async (world, { awayMs, ...who }) => {
      const device = await holdReply(world, who);
      await world.pass(awayMs);
      device.open();
    },
  ],

  closeTab: [4, { which }, (world, { which }) => pick(openDevices(world), which)?.close()],

  openTab: [
    8,
    { which },
    ({ devices }, { which }) =>
      pick(
        devices.filter(({ isOpen, isCleared }) => !isOpen && !isCleared),
        which,
      )?.open(),
  ],

  holiday: [2, { user }, (world, { user }) => world.devicesOf(user).forEach((device) => device.close())],

  newDevice: [3, { user }, (world, { user }) => void world.addDevice(user)],

  clearBrowser: [1, { which }, ({ devices }, { which }) => pick(devices, which)?.clear()],

  /**
   * The user opens five private windows, which push the regular tab off the list of the user's five active devices. The
   * shop then writes to the user, and the user writes from the regular tab.
   */
  privateWindows: [
    1,
    { user, which },
    async (world, { user, which }) => {
      const own = pickOpenDevice(world, user, which);
      for (let count = 0; count < 5; count++) {
        const device = world.addDevice(user);
        await world.pass(SECOND);
        writeToShop(world, device);
        await world.pass(SECOND);
        device.clear();
      }
      shopWrites(world, { to: user, which, count: 1 });
      if (own.isOpen) writeToShop(world, own);
    },
  ],

  acceptDevice: [
    5,
    { which },
    (world, { which }) => {
      const { shop } = world;
      const waiting = openDevices(world).filter((device) => !shop.accepts(device));
      if (waiting.length > 0 && shop.running.length > 0)
        void shop.accept(pick(shop.running, which), pick(waiting, which));
    },
  ],

  retireSelf: [1, { which }, (world, { which }) => void pick(openDevices(world), which)?.retireSelf()],

  retire: [
    1,
    { which },
    (world, { which }) => world.devices.length && world.retire(pick(world.devices, which).address),
  ],

  suspend: [
    1,
    { user, ms: fc.constantFrom(MINUTE, 3 * HOUR, 2 * DAY) },
    (world, { user, ms }) => suspend(world, user, ms),
  ],

  restart: [2, { downMs: fc.constantFrom(0, 10 * SECOND, DAY), isCrash: fc.boolean() }, restart],

  crashSoon: [3, { which, writes: fc.integer({ min: 1, max: 12 }) }, crashSoon],

  secondProcess: [1, {}, ({ shop }) => !shop.options.isObject && shop.processes.length === 1 && shop.start(1)],

  outage: [1, { ms: faultMs }, (world, { ms }) => cutOffShop(world, ms)],

  registryFails: [1, { ms: faultMs }, (world, { ms }) => stopRegistry(world, ms)],

  /** A user writes while the shop's storage quota for values is exhausted. */
  fillValues: [
    1,
    { user, which, ms: fc.constantFrom(2 * MINUTE, 10 * MINUTE) },
    async (world, { user, which, ms }) => {
      const [process] = world.shop.running;
      if (process === undefined) return;
      world.noteFault("full", { ms, recoveryMs: ms + SOON_MS });
      void world.shop.fill(process, ms);
      await world.pass(2 * SECOND);
      writeToShop(world, pickOpenDevice(world, user, which));
    },
  ],

  /**
   * A user sends enough posts to exceed the conversation's limit on unfinished posts, and leaves before the replies
   * arrive.
   */
  flood: [
    1,
    { stopsRegistry: fc.boolean() },
    async (world, { stopsRegistry }) => {
      const device = world.addDevice(MAL);
      await world.pass(SECOND);
      // With the Registry down, the shop cannot check the sender, so the messages can pile up.
      if (stopsRegistry) stopRegistry(world, 15 * SECOND);
      writeToShop(world, device, world.limits.unfinishedPosts + 2);
      const { unfinished } = device.engine.sideAt(world.shop.address);
      for (let ms = 0; ms < SECOND || (unfinished.size > 0 && ms < SOON_MS); ms += 100) await world.pass(100);
      device.clear();
    },
  ],
};

/**
 * A fast-check command that runs one event and the pause after it. The `World` serves as both the model and the real
 * system.
 */
class Command {
  constructor(name, happen, args, pauseMs) {
    Object.assign(this, { name, happen, args, pauseMs });
  }

  /**
   * Skips events that involve a recently erased user, because that user stays away for a while and the app sends them
   * nothing.
   */
  check({ operator }) {
    return !operator.erasures.some(({ user }) => JSON.stringify(this.args).includes(user));
  }

  async run(world) {
    world.trace?.(`> ${this}`);
    world.lastEventAt = Infinity;
    await this.happen(world, this.args);
    world.lastEventAt = world.time.now;
    await world.pass(this.pauseMs);
  }

  toString() {
    return `${this.name}(${JSON.stringify(this.args)}) +${this.pauseMs} ms`;
  }
}

/** Returns a fast-check arbitrary that generates a `Command` for one of `events`, chosen by weight. */
export const commandArbitrary = (events) =>
  weighted(
    ...Object.entries(events).map(([name, [weight, args, happen]]) => [
      weight,
      fc.tuple(fc.record(args), pauseMs).map((drawn) => new Command(name, happen, ...drawn)),
    ]),
  );
