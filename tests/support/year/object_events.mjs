// @ts-nocheck
// Additional events for a year in which the shop is an `ObjectShop`. The entries have the same structure as those in
// `events.mjs`.

import * as fc from "fast-check";
import { SOON_MS } from "./checkers.mjs";
import { pickOpenDevice, disturbance, disturbReplies, holdReply, restart, shopWrites, writeToShop } from "./events.mjs";
import { SECOND } from "./scheduler.mjs";

/** The kinds of work that can be in progress when a user is erased or a successor agent starts. */
const WORK = {
  nothing() {},

  async bothWrite(world, { user, which, afterMs }) {
    writeToShop(world, pickOpenDevice(world, user, which), 3);
    shopWrites(world, { to: user, which, count: 3 });
    await world.pass(afterMs);
  },

  /** A message has just arrived, and the shop is looking up its sender in the Registry. */
  async lookUpSender(world, { user, which }) {
    const device = pickOpenDevice(world, user, which);
    writeToShop(world, device);
    const hasArrived = () => world.shop.engine.inbox.values().some(({ post }) => post.author === device.address);
    for (let ms = 0; ms < SOON_MS && !hasArrived(); ms += 10) await world.time.advance(10);
  },

  /** A new device writes while the shop is down, so its first post is still waiting at the backend. */
  async writeFirstPost(world, { user }) {
    restart(world, { downMs: SOON_MS, isCrash: false });
    writeToShop(world, world.addDevice(user));
    await world.pass(3 * SECOND);
  },

  disturbReplies,
  holdReply,
};

const interruption = { ...disturbance, work: fc.constantFrom(...Object.keys(WORK)) };

export const OBJECT_EVENTS = {
  startSuccessor: [
    3,
    { ...interruption, isLost: fc.constantFrom(false, false, true) },
    async (world, { isLost, ...args }) => {
      await WORK[args.work](world, args);
      world.shop.startSuccessor({ isLost });
    },
  ],

  erase: [
    4,
    {
      ...interruption,
      kill: fc.option(fc.integer({ min: 1, max: 30 }), { freq: 2, nil: undefined }),
      times: fc.constantFrom(1, 1, 2),
    },
    async (world, { kill, times, ...args }) => {
      // Erase at most one user at a time, so that the others remain to generate traffic.
      if (world.operator.erasures.length > 0) return;
      await WORK[args.work](world, args);
      for (let time = 0; time < times; time++) await world.operator.erase(args.user, kill);
    },
  ],
};
