// @ts-nocheck
// Lives the year of one seed, with fast-check's model-based testing. Start at `live`.

import * as fc from "fast-check";
import { CHECKERS, SOON } from "./checkers.mjs";
import { commandOf, EVENTS } from "./events.mjs";
import { OBJECT_CHECKERS } from "./object_checkers.mjs";
import { OBJECT_EVENTS } from "./object_events.mjs";
import { DAY } from "./scheduler.mjs";
import { SMALL_LIMITS, USERS, World } from "./world.mjs";

const QUARTER = { eventsMax: 30, ms: 91 * DAY };

/** After this time, the shortest failing year so far is good enough. */
const SHRINKING_MS = 20_000;

function yearOf(events) {
  const quarter = fc.commands([commandOf(events)], { maxCommands: QUARTER.eventsMax, size: "max" });
  return fc.noBias(
    fc.record({
      seed: fc.noShrink(fc.nat()),
      asksAboutNewDevices: fc.constantFrom(false, false, true),
      quarters: fc.tuple(quarter, quarter, quarter, quarter),
    }),
  );
}

async function live(world, { quarters }) {
  // The other users have never opened the app.
  for (const user of USERS.slice(0, 2)) world.addDevice(user);
  await world.pass(SOON);
  for (const commands of quarters) {
    const end = world.time.now + QUARTER.ms;
    await fc.asyncModelRun(() => ({ model: world, real: world }), commands);
    await world.pass(Math.max(end - world.time.now, 0));
  }
  world.trace?.("> everybody returns");
  for (const device of world.devices) device.open();
  await world.pass(2 * SOON);
  for (const device of world.devices) if (device.isOpen && device.texts.length > 0) void device.readThread();
  await world.pass(SOON);
}

/** An error of a checker begins with the checker's name. */
const kindOf = ({ message }) => message.split(":")[0];

/**
 * In every third year the shop is an `AgentObject`. With `only`, it is one if that checker needs it. The `counts` are the outcomes of
 * the year's requests.
 */
export function yearFor(seed, only) {
  const isObject = only === undefined ? seed % 3 === 0 : only in OBJECT_CHECKERS;
  const options = { isObject, limits: SMALL_LIMITS, checkers: { ...CHECKERS, ...(isObject && OBJECT_CHECKERS) }, only };
  return {
    arbitrary: yearOf({ ...EVENTS, ...(isObject && OBJECT_EVENTS) }),
    begin: (drawn, trace) => new World(drawn, { ...options, trace }),
    live,
    counts: ({ shop }) => [...shop.requests.values()].flatMap(({ endings }) => endings[0]?.outcome ?? []),
  };
}

/**
 * Lives what `yearFor` or `threadsFor` has returned. Returns its `counts`, and the `error` if it has failed. With `explains`, fast-check
 * shrinks a failing life, and `trace` has everything that happened in the shortest one that fails in the same way.
 */
export async function liveSeed(seed, { arbitrary, begin, live, counts }, explains) {
  const shrinksUntil = Date.now() + SHRINKING_MS;
  let last;
  const property = fc.asyncProperty(arbitrary, async (drawn) => {
    if (last !== undefined && Date.now() > shrinksUntil) return true;
    const trace = [];
    const world = begin(drawn, explains ? (line) => trace.push(line) : undefined);
    const error = await live(world, drawn).catch((error) => error);
    if (last !== undefined && (error === undefined || kindOf(error) !== kindOf(last.error))) return true;
    last = { error, trace, counts: counts(world) };
    return error === undefined;
  });
  await fc.assert(property, { seed, numRuns: 1, endOnFailure: !explains }).catch((error) => {
    if (last?.error === undefined) throw error;
  });
  return last;
}
