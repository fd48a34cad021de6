// @ts-nocheck
// What else can happen in a year whose shop is an `ObjectShop`. The entries have the form of those in `events.mjs`.

import * as fc from "fast-check";
import { ask, decide, pick, readyOn, stopRegistry, terms, user, verdict, which } from "./events.mjs";
import { MINUTE, SECOND } from "./scheduler.mjs";
import { USERS } from "./world.mjs";

const sometimes = (max) => fc.option(fc.integer({ min: 1, max }), { freq: 2, nil: undefined });
const times = fc.constantFrom(1, 1, 2);

/** `ages` count back from the latest backup. */
const restoring = { ages: fc.constantFrom([0], [0], [0, 0], [1], [1, 0], [0, 2]), kill: sometimes(8) };

async function restore({ operator }, { ages, kill }) {
  for (const age of ages) {
    const backup = operator.backups.at(-1 - age) ?? operator.backups[0];
    if (backup !== undefined) await operator.restore(backup, kill);
  }
}

function repeat({ shop, operator }, { which }) {
  const isAway = (user) => operator.erasures.some((erasure) => erasure.user === user);
  const asksErasedUser = ({ key, to, causedBy }) => [...to, causedBy].some(isAway) && !shop.model.isUsed(key);
  const request = pick(
    [...shop.everyRequest.values()].filter((request) => !asksErasedUser(request)),
    which,
  );
  if (request && shop.running.length > 0) void shop.repeat(shop.running[0], request);
}

/** The work that an erasure of `user` may interrupt. */
const BEFORE_ERASURE = {
  nothing() {},

  sheIsAsked: (world, user, terms) => ask(world, { ...terms, to: [user] }),

  sheWrites(world, user) {
    const device = world.addDevice(user);
    for (let count = 0; count < 3; count++) void device.page.write(world.shop.address);
  },

  /** The replies to her requests wait for another user's closed tab, and she pays for them. */
  async sheAsksAnother(world, user, terms) {
    const other = USERS.find((one) => one !== user);
    for (const device of world.devicesOf(other)) device.close();
    const device = world.addDevice(other);
    for (let count = 0; count < 4; count++) ask(world, { ...terms, to: [other], causedBy: user });
    await world.pass(5 * SECOND);
    for (const request of readyOn(device)) void device.decide(request, "approve");
    await world.pass(SECOND);
  },
};

export const OBJECT_EVENTS = {
  backUp: [4, {}, ({ operator }) => operator.backUp()],

  /** The app may repeat some calls before the receipts are back. */
  loseObject: [
    2,
    { ...restoring, which, repeats: fc.constantFrom(0, 0, 3) },
    async (world, { which, repeats, ...restoring }) => {
      world.operator.startSuccessor({ isLost: true });
      for (let count = 0; count < repeats; count++) repeat(world, { which: which + count });
      await restore(world, restoring);
    },
  ],

  planSuccessor: [1, {}, ({ operator }) => operator.startSuccessor({ isLost: false })],

  /** Nothing was lost since the last restore. */
  restoreAgain: [1, restoring, restore],

  erase: [
    4,
    {
      ...terms,
      user,
      which,
      meanwhile: fc.constantFrom(...Object.keys(BEFORE_ERASURE)),
      afterMs: fc.nat({ max: 600 }),
      receipts: fc.constantFrom(true, true, false),
      kill: sometimes(30),
      times,
    },
    async (world, { user, meanwhile, afterMs, receipts, kill, times, ...terms }) => {
      // Somebody must be left to ask.
      if (world.operator.erasures.length > 0) return;
      await BEFORE_ERASURE[meanwhile](world, user, terms);
      await world.pass(afterMs);
      for (let time = 0; time < times; time++) await world.operator.erase(user, { receipts, kill });
    },
  ],

  repeatCalls: [
    4,
    { which },
    (world, { which }) => {
      for (let count = 0; count < 4; count++) repeat(world, { which: which + count });
    },
  ],

  /** Something goes wrong between an outcome and the end of its hand-over, and the operator may act just then. */
  disturbHandOver: [
    8,
    {
      ...terms,
      which,
      verdict,
      fault: fc.constantFrom("crash", "crash", "handler", "registry"),
      writes: fc.integer({ min: 1, max: 20 }),
      next: fc.constantFrom("nothing", "backUp", "backUp", "backUp", "planSuccessor"),
    },
    async (world, { verdict, fault, writes, next, ...terms }) => {
      const { shop } = world;
      ask(world, { ...terms, need: 1, openMs: 5 * SECOND });
      await world.pass(3 * SECOND);
      if (fault === "crash") [shop.writesAfterOutcome, shop.downMs] = [writes, 10 * SECOND];
      if (fault === "handler") shop.handlerFailsUntil = world.time.now + MINUTE;
      if (fault === "registry") stopRegistry(world, 2 * MINUTE);
      decide(world, { which: terms.which, request: 0, verdict });
      await world.pass(4 * SECOND);
      await OBJECT_EVENTS[next]?.[2](world);
    },
  ],
};
