// @ts-nocheck
// The short life of two threads among the same members, on the stand-ins of the year. Start at `events.mjs` and `checkers.mjs`.

import * as fc from "fast-check";
import { LIMITS } from "../../../../target/client-package/dist/rules/limits.js";
import { CHECKERS, SOON } from "../checkers.mjs";
import { commandOf, upTo, weighted } from "../events.mjs";
import { DAY, HOUR, MINUTE, SECOND } from "../scheduler.mjs";
import { USERS } from "../world.mjs";
import { THREAD_CHECKERS } from "./checkers.mjs";
import { countsOf } from "./colours.mjs";
import { LIES, THREAD_EVENTS } from "./events.mjs";
import { ThreadWorld } from "./world.mjs";

const [ANN, BEN, CEM, MAL] = USERS;
const SHOP = "agent:shop";

const pauseMs = weighted([1, upTo(300)], [6, fc.constant(SOON + SECOND)], [2, upTo(DAY)]);

function arbitraryOf(events, ...members) {
  const command = commandOf(events, pauseMs);
  return fc.noBias(
    fc.record({
      seed: fc.noShrink(fc.nat()),
      members: fc.constantFrom(...members),
      /** The users who begin with a second device. */
      phones: fc.subarray([ANN, BEN, CEM], { maxLength: 2 }),
      /** What people do about a request for the history. With `members`, the app does not ask them. */
      consent: fc.constantFrom("share", "share", "share", "decline", "ignore", "members"),
      commands: fc.array(command, { maxLength: 12, size: "max" }),
      /** A deal ends with an export. */
      closing: commandOf({ export: events.liarExports ?? events.export }, fc.constant(SOON)),
    }),
  );
}

const THREE = [ANN, BEN, CEM];
const HONEST = arbitraryOf(THREAD_EVENTS, THREE, THREE, THREE, [ANN, BEN], [SHOP, ANN, BEN]);
const LYING = arbitraryOf({ ...THREAD_EVENTS, ...LIES }, [ANN, BEN, MAL], [ANN, MAL], [ANN, MAL], [SHOP, ANN, MAL]);

async function live(world, { phones, commands, closing }) {
  for (const user of [...world.people, ...phones.filter((user) => world.people.includes(user))]) {
    world.addDevice(user);
    await world.pass(SECOND);
  }
  await world.pass(2 * MINUTE);
  world.beganAt = world.time.now;
  await fc.asyncModelRun(() => ({ model: world, real: world }), [...commands, closing]);

  world.trace?.("> everybody returns");
  for (const process of world.shop.running) process.writesLeft = Infinity;
  // A message for a user without a device polls the Registry, as it should.
  for (const user of world.people) if (!world.usable.some((device) => device.user === user)) world.addDevice(user);
  for (const device of world.usable) device.returnForGood();
  await world.pass(2 * SOON);
  for (const device of world.usable) for (const subject of world.subjectsInUse) void device.read(subject);
  await world.pass(SOON);
  world.phase = "returned";
  await world.pass(HOUR);
  world.phase = "resting";
  await world.pass(DAY);
}

/** In the life of an even seed, one member lies. With `only`, which names the one checker that looks, one always does. */
export function threadsFor(seed, only) {
  const checkers = { ...THREAD_CHECKERS, "each call settles": CHECKERS["each call settles"] };
  return {
    arbitrary: only !== undefined || seed % 2 === 0 ? LYING : HONEST,
    begin: (drawn, trace) => new ThreadWorld(drawn, { limits: LIMITS, checkers, only, trace }),
    live,
    counts: countsOf,
  };
}
