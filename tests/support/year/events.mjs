// @ts-nocheck
// What can happen in a year. To add an event, add an entry to `EVENTS`.
//
// An event names its device or process by a number, which `pick` applies to the candidates. With no candidate, it does
// nothing. So every list of events is valid, also after fast-check has removed some.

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

/** The time after an event. Some events overlap, and most are followed by a check. */
const pauseMs = weighted([4, upTo(300)], [9, fc.constant(SOON_MS + SECOND)], [2, upTo(DAY)], [1, upTo(45 * DAY)]);

export const pick = (list, number) => list[number % list.length];
export const openDevices = ({ devices }) => devices.filter(({ isOpen, isRetired }) => isOpen && !isRetired);

/** Returns an open device of a user. If she has none, she returns to her last one, or takes a new one. */
export function pickOpenDevice(world, user, which) {
  const open = openDevices(world).filter((device) => device.user === user);
  const usable = world.devicesOf(user).findLast(({ isCleared, isRetired }) => !isCleared && !isRetired);
  const device = pick(open, which) ?? usable ?? world.addDevice(user);
  device.open();
  return device;
}

/** The device writes without waiting in between. */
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

/** A process crashes in the middle of whatever comes next. */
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

/** After this fault, exponential backoff may wait as long as the fault has lasted. */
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

/** The handler throws at this user's messages. That must delay no other user. */
function failHandler(world, user, ms) {
  if (world.recoveredAt(["handler"], [user]) > world.time.now) return;
  world.noteFault("handler", { user, ms, recoveryMs: ms });
  world.shop.failsFor.add(user);
  world.time.after(ms, () => world.shop.failsFor.delete(user));
}

/** What may come between a device's message and its reply. */
const OBSTACLES = {
  restart: (world) => restart(world, { downMs: 10 * SECOND, isCrash: true }),
  quota: (world, device) => exceedQuota(world, device, MINUTE),
  handler: (world, { user }) => failHandler(world, user, 3 * MINUTE),
  registry: (world) => stopRegistry(world, 2 * MINUTE),
  outage: (world) => cutOffShop(world, 2 * MINUTE),
};

export const disturbance = { user, which, obstacle: fc.constantFrom(...Object.keys(OBSTACLES)), afterMs: upTo(600) };

/** A user writes, and an obstacle appears at some step of the replies. Resolves with her device. */
export async function disturbReplies(world, { user, which, obstacle, afterMs }) {
  const device = pickOpenDevice(world, user, which);
  writeToShop(world, device, 3);
  await world.pass(afterMs);
  OBSTACLES[obstacle](world, device);
  await world.pass(3 * SECOND);
  return device;
}

/**
 * The reply to a user finds no room, because she has left and the shop has filled their conversation. Resolves with her
 * device.
 */
export async function holdReply(world, { user, which }) {
  const device = pickOpenDevice(world, user, which);
  failHandler(world, user, 10 * SECOND);
  writeToShop(world, device);
  await world.pass(3 * SECOND);
  device.close();
  // A view hides the posts of an unaccepted device, and the checkers of views expect every post.
  if (world.shop.accepts(device)) shopWrites(world, { to: device.address, which, count: world.limits.unfinishedPosts });
  await world.pass(SOON_MS);
  return device;
}

/** Each has its weight, the arbitraries of its arguments, and what it does. */
export const EVENTS = {
  userWrites: [
    10,
    { user, which, count: fc.constantFrom(1, 1, 3) },
    (world, { user, which, count }) => writeToShop(world, pickOpenDevice(world, user, which), count),
  ],

  shopWrites: [5, { to: user, which, count: fc.constantFrom(1, 1, 8) }, shopWrites],

  /** Everybody writes at once. */
  rush: [2, {}, (world) => openDevices(world).forEach((device) => writeToShop(world, device, 2))],

  disturbReplies: [5, disturbance, disturbReplies],

  /** The shop crashes at one of the writes that two messages cause, such as between a reply and its acknowledgment. */
  crashInReply: [
    3,
    { user, which, writes: fc.integer({ min: 1, max: 6 }) },
    (world, { user, which, writes }) => {
      crashSoon(world, { which: 0, writes });
      writeToShop(world, pickOpenDevice(world, user, which), 2);
    },
  ],

  /** A thief writes, and is stopped before the shop has answered. */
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
   * They push the user's own tab out of the five active devices. Then the shop writes to her, and she writes from that
   * tab.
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

  signOut: [1, { which }, (world, { which }) => void pick(openDevices(world), which)?.signOut()],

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

  /** The shop's values are full when somebody writes. */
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

  /** One user writes more than a conversation takes, and leaves before the replies. */
  flood: [
    1,
    { stopsRegistry: fc.boolean() },
    async (world, { stopsRegistry }) => {
      const device = world.addDevice(MAL);
      await world.pass(SECOND);
      // Her messages may then pile up, because the shop cannot check who sends them.
      if (stopsRegistry) stopRegistry(world, 15 * SECOND);
      writeToShop(world, device, world.limits.unfinishedPosts + 2);
      const { unfinished } = device.engine.sideAt(world.shop.address);
      for (let ms = 0; ms < SECOND || (unfinished.size > 0 && ms < SOON_MS); ms += 100) await world.pass(100);
      device.clear();
    },
  ],
};

/** An event and the time after it, as a command of fast-check. The `World` is both its model and its system. */
class Command {
  constructor(name, happen, args, pauseMs) {
    Object.assign(this, { name, happen, args, pauseMs });
  }

  /** An erased user stays away for a while, and the app does not name her. */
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

/** Returns the arbitrary that draws one of these events. */
export const commandArbitrary = (events) =>
  weighted(
    ...Object.entries(events).map(([name, [weight, args, happen]]) => [
      weight,
      fc.tuple(fc.record(args), pauseMs).map((drawn) => new Command(name, happen, ...drawn)),
    ]),
  );
