// @ts-nocheck
// What can happen in a year. To add an event, add an entry to `EVENTS`.
//
// An event names its device or request by a number, which `pick` applies to the candidates. With no candidate, it does nothing. So
// every list of events is valid, also after fast-check has removed some.

import * as fc from "fast-check";
import { SOON } from "./checkers.mjs";
import { DAY, HOUR, MINUTE, SECOND } from "./scheduler.mjs";
import { USERS } from "./world.mjs";

const [ANN, BEN, CEM, MAL] = USERS;

export const weighted = (...pairs) => fc.oneof(...pairs.map(([weight, arbitrary]) => ({ weight, arbitrary })));
export const upTo = (max) => fc.nat({ max });

export const which = upTo(999);
export const user = fc.constantFrom(ANN, BEN, CEM);
export const verdict = weighted([3, fc.constant("approve")], [1, fc.constant("reject")]);
const choice = { which, request: which, verdict };
const faultMs = fc.constantFrom(5 * SECOND, 2 * MINUTE, HOUR);
export const terms = {
  to: fc.constantFrom([ANN], [BEN], [CEM], [ANN, BEN], [ANN, BEN], [ANN, BEN, CEM]),
  need: fc.constantFrom(1, 1, 2),
  causedBy: fc.constantFrom(undefined, ANN, BEN, CEM),
  openMs: fc.constantFrom(10 * MINUTE, DAY, 7 * DAY, 7 * DAY, 45 * DAY),
  isAwaited: fc.boolean(),
};

/** The time after an event. Some events overlap, and most are followed by a check. */
const pauseMs = weighted([4, upTo(300)], [9, fc.constant(SOON + SECOND)], [2, upTo(DAY)], [1, upTo(45 * DAY)]);

export const pick = (list, number) => list[number % list.length];
export const openDevices = ({ devices }) => devices.filter(({ isOpen, isRetired }) => isOpen && !isRetired);
export const readyOn = ({ shown }) => shown.requests.filter(({ isReady }) => isReady);
const deciders = (world) => openDevices(world).filter((device) => readyOn(device).length > 0);

export function ask({ shop }, { which, ...terms }) {
  const process = pick(shop.running, which);
  if (process) shop.ask(process, { ...terms, need: Math.min(terms.need, terms.to.length) });
}

export function decide(world, { which, request, verdict }) {
  const device = pick(deciders(world), which);
  void device?.decide(pick(readyOn(device), request), verdict);
}

/** Asks users who are at their desks, and waits until they can decide. */
async function askPresent(world, terms) {
  for (const user of terms.to)
    world
      .devicesOf(user)
      .findLast(({ isCleared }) => !isCleared)
      ?.open();
  ask(world, terms);
  await world.pass(3 * SECOND);
}

/** For an event that needs a request, and finds none. The app asks no erased user. */
async function askTeam(world) {
  const to = [ANN, BEN, CEM].filter((user) => !world.operator.erasures.some((erasure) => erasure.user === user));
  await askPresent(world, { to, need: 1, openMs: 10 * MINUTE, isAwaited: false, which: 0 });
}

function restart({ shop }, { downMs, isCrash }) {
  shop.downMs = downMs;
  for (const process of shop.running) void (isCrash ? process.crash() : process.close());
}

function suspend(world, user, ms) {
  if (world.registry.suspended.has(user)) return;
  // Nothing tells the shop that a suspension is lifted, so it looks once an hour.
  world.noteFault("suspension", { user, ms, recoveryMs: HOUR });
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
export function stopRegistry(world, ms) {
  if (world.registry.isDown) return;
  world.noteFault("registry", { ms, recoveryMs: ms + SOON });
  world.registry.isDown = true;
  world.time.after(ms, () => (world.registry.isDown = false));
}

function overQuota(world, device, ms) {
  const side = world.shop.engine.sideAt(device.address);
  if (side.verdict !== "read") return;
  side.forceOverQuota(true);
  world.time.after(ms, () => side.forceOverQuota(false));
}

/** Each has its weight, the arbitraries of its arguments, and what it does. */
export const EVENTS = {
  ask: [12, { ...terms, which }, ask],

  decide: [12, choice, decide],

  /** The usual case: the addressees are at their desks, and decide at once. */
  askAndDecide: [
    6,
    { ...terms, which, verdict },
    async (world, { verdict, ...terms }) => {
      await askPresent(world, terms);
      for (const device of deciders(world)) void device.decide(readyOn(device)[0], verdict);
    },
  ],

  /** One rejects, and then the others approve. Something may keep the shop from reading the rejection first. */
  disagree: [
    4,
    { which, obstacle: fc.constantFrom("none", "restart", "quota"), signsOut: fc.boolean() },
    async (world, { which, obstacle, signsOut }) => {
      const showing = (key) => deciders(world).filter((device) => readyOn(device).some((one) => one.key === key));
      const keys = () => world.shop.openRequests.map(({ key }) => key).filter((key) => showing(key).length > 1);
      if (keys().length === 0) await askTeam(world);
      const key = pick(keys(), which);
      const [first, ...others] = showing(key).map((device) => [device, readyOn(device).find((one) => one.key === key)]);
      if (first === undefined) return;
      if (obstacle === "restart") restart(world, { downMs: 10 * SECOND, isCrash: true });
      if (obstacle === "quota") overQuota(world, first[0], MINUTE);
      void first[0].decide(first[1], "reject").then(() => signsOut && first[0].signOut());
      await world.pass(obstacle === "none" ? 60 : 3 * SECOND);
      for (const [device, request] of others) if (device.isOpen) void device.decide(request, "approve");
    },
  ],

  /** A thief approves, and is stopped before the shop can read that. The Registry may then fail to tell the shop. */
  approveAndBeRetired: [
    2,
    { which, hidesRetiring: fc.boolean() },
    async (world, { which, hidesRetiring }) => {
      if (deciders(world).length === 0) await askTeam(world);
      const device = pick(deciders(world), which);
      if (device === undefined) return;
      cutOffShop(world, 5 * SECOND);
      if (hidesRetiring) stopRegistry(world, 15 * SECOND);
      void device.decide(readyOn(device)[0], "approve");
      await world.pass(2 * SECOND);
      world.retire(device.address);
    },
  ],

  withdraw: [
    3,
    { which, times: fc.constantFrom(1, 2) },
    ({ shop }, { which, times }) => {
      const request = pick(shop.openRequests, which);
      for (let time = 0; time < times && request && shop.running.length > 0; time++)
        shop.withdraw(pick(shop.running, which + time), request);
    },
  ],

  /** A busy hour, in which each request ends before the next one. */
  rush: [
    2,
    { ...terms, count: fc.integer({ min: 3, max: 10 }) },
    async (world, { count, ...terms }) => {
      for (let index = 0; index < count; index++) {
        ask(world, { ...terms, which: index, openMs: 5 * SECOND });
        await world.pass(6 * SECOND);
      }
    },
  ],

  /** While one user is away, three cause more requests for her than she may have open. Then she returns. */
  crowd: [
    1,
    { user, causers: fc.constant([ANN, BEN, CEM]) },
    async (world, { user, causers }) => {
      const devices = world.devicesOf(user).filter(({ isOpen }) => isOpen);
      for (const device of devices) device.close();
      for (let which = 0; which <= world.limits.openPerAddressee; which++) {
        ask(world, {
          to: [user],
          need: 1,
          causedBy: pick(causers, which),
          openMs: 2 * MINUTE,
          isAwaited: false,
          which,
        });
        await world.pass(100);
      }
      await world.pass(10 * SECOND);
      for (const device of devices) device.open();
      await world.pass(SOON + SECOND);
    },
  ],

  shopWrites: [
    3,
    { user, which, count: fc.constantFrom(1, 1, 8) },
    ({ shop }, { user, which, count }) => {
      const process = pick(shop.running, which);
      if (process) void shop.write(process, user, count);
    },
  ],

  userWrites: [
    2,
    { which },
    (world, { which }) => void pick(openDevices(world), which)?.page.write(world.shop.address),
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

  /** They push the user's own tab out of the five active devices. Then she is asked, and returns to that tab. */
  privateWindows: [
    1,
    { ...terms, user, which, closesOwnTab: fc.boolean() },
    async (world, { user, closesOwnTab, ...terms }) => {
      const own = world.addDevice(user);
      await world.pass(SECOND);
      if (closesOwnTab) own.close();
      for (let count = 0; count < 5; count++) {
        const device = world.addDevice(user);
        await world.pass(SECOND);
        device.clear();
      }
      world.noteLimit("displacedDevices");
      ask(world, { ...terms, to: [user] });
      // A tab that stays open is active again after its daily report.
      await world.pass(closesOwnTab ? Math.min(terms.openMs / 2, HOUR) : DAY + SOON);
      own.open();
      await world.pass(SOON + SECOND);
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

  /** A process crashes in the middle of whatever comes next. */
  crashSoon: [
    3,
    { which, writes: fc.integer({ min: 1, max: 12 }) },
    ({ shop }, { which, writes }) => {
      shop.downMs = SECOND;
      if (shop.running.length > 0) pick(shop.running, which).writesLeft = writes;
    },
  ],

  secondProcess: [1, {}, ({ shop }) => !shop.options.isObject && shop.processes.length === 1 && shop.start(1)],

  outage: [1, { ms: faultMs }, (world, { ms }) => cutOffShop(world, ms)],

  registryFails: [1, { ms: faultMs }, (world, { ms }) => stopRegistry(world, ms)],

  /** The shop's values are full when somebody decides. */
  fillValues: [
    1,
    { ...choice, ms: fc.constantFrom(2 * MINUTE, 10 * MINUTE) },
    async (world, { ms, ...choice }) => {
      if (deciders(world).length === 0) await askTeam(world);
      const [process] = world.shop.running;
      if (process === undefined) return;
      world.noteFault("full", { ms, recoveryMs: ms + SOON });
      void world.shop.fill(process, ms);
      await world.pass(2 * SECOND);
      decide(world, choice);
    },
  ],

  /** One user causes more requests than she may, adds devices, writes more than a conversation takes, and leaves before the replies. */
  flood: [
    1,
    {
      to: fc.constantFrom([MAL], [ANN, BEN]),
      devices: fc.constantFrom(0, 0, 3, 13, 13),
      messages: fc.constantFrom(3, 18),
    },
    async (world, { to, devices, messages }) => {
      const terms = { need: 1, causedBy: MAL, openMs: DAY, isAwaited: false };
      // Her new devices must have a request to fetch.
      if (devices > 0) ask(world, { ...terms, to: [MAL], which: 0 });
      for (let which = 0; which < world.limits.openPerCauser + 2; which++) ask(world, { ...terms, to, which });
      for (let count = 0; count < devices; count++) {
        const device = world.addDevice(MAL);
        await world.pass(SECOND);
        device.clear();
      }
      const device = world.addDevice(MAL);
      await world.pass(SECOND);
      // Her messages then pile up, because the shop cannot check who sends them.
      if (devices === 0) stopRegistry(world, 15 * SECOND);
      for (let count = 0; count < messages; count++) void device.page.write(world.shop.address);
      const { unfinished } = device.engine.sideAt(world.shop.address);
      for (let ms = 0; ms < SECOND || (unfinished.size > 0 && ms < SOON); ms += 100) await world.pass(100);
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
export const commandOf = (events, pause = pauseMs) =>
  weighted(
    ...Object.entries(events).map(([name, [weight, args, happen]]) => [
      weight,
      fc.tuple(fc.record(args), pause).map((drawn) => new Command(name, happen, ...drawn)),
    ]),
  );
