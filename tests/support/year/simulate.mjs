// @ts-nocheck
// Simulates the year for one seed, using fast-check's model-based testing. Start reading at `simulateYear`.

import * as fc from "fast-check";
import { CHECKERS, SOON_MS } from "./checkers.mjs";
import { commandArbitrary, EVENTS } from "./events.mjs";
import { LIAR_CHECKERS } from "./liar_checkers.mjs";
import { LIAR_EVENTS } from "./liar_events.mjs";
import { OBJECT_CHECKERS } from "./object_checkers.mjs";
import { OBJECT_EVENTS } from "./object_events.mjs";
import { DAY, MINUTE } from "./scheduler.mjs";
import { TALK_CHECKERS } from "./talk_checkers.mjs";
import { TALK_EVENTS } from "./talk_events.mjs";
import { USERS, World } from "./world.mjs";

const QUARTER = { eventsMax: 38, ms: 91 * DAY };

/** The time limit for shrinking. When it expires, the shortest failing year found so far is reported. */
const SHRINKING_MS = 20_000;

function yearArbitrary(events) {
  const quarter = fc.commands([commandArbitrary(events)], { maxCommands: QUARTER.eventsMax, size: "max" });
  return fc.noBias(
    fc.record({
      seed: fc.noShrink(fc.nat()),
      asksAboutNewDevices: fc.constantFrom(false, false, true),
      quarters: fc.tuple(quarter, quarter, quarter, quarter),
    }),
  );
}

async function simulateYear(world, { quarters }) {
  // Only the first two users start with a device. The others have not opened the app yet.
  for (const user of USERS.slice(0, 2)) world.addDevice(user);
  await world.pass(SOON_MS);
  for (const commands of quarters) {
    const end = world.time.now + QUARTER.ms;
    await fc.asyncModelRun(() => ({ model: world, real: world }), commands);
    await world.pass(Math.max(end - world.time.now, 0));
  }
  world.trace?.("> everybody returns");
  for (const device of world.devices) device.open();
  await world.pass(2 * SOON_MS);
  world.trace?.("> everybody reads");
  for (const { page, engine } of world.devices.filter(({ isOpen }) => isOpen))
    for (const { address, topic } of engine.sides.values())
      if (world.posts.some(({ side }) => side.topic === topic)) void page.scan(address);
  // Wait long enough that each author's view must show a reason for every post that is still uncertified.
  for (let minute = 0; minute < 2; minute++) await world.pass(MINUTE);
}

function collectCounts({ messages, limitsMet }) {
  const replies = [...messages.values()].flat().filter((name) => name.startsWith("re ")).length;
  return { replies, limits: [...limitsMet] };
}

/** Returns the prefix of an error's message. For a checker's error, this is the checker's name. */
const errorKind = ({ message }) => message.split(":")[0];

/**
 * Simulates the year for `seed`. The result has the `error` if the year failed, and `counts` with the number of the
 * shop's `replies` and the `limits` that were reached. For every third seed, the shop is an `AgentObject`.
 *
 * With `only`, just that checker runs, and the shop is an `AgentObject` if the checker requires one. With `explains`,
 * fast-check shrinks a failing year, and `trace` lists everything that happened in the shortest year that fails in the
 * same way.
 */
export async function simulateSeed(seed, { only, explains }) {
  const isObject = only === undefined ? seed % 3 === 0 : only in OBJECT_CHECKERS;
  const checkers = { ...CHECKERS, ...TALK_CHECKERS, ...LIAR_CHECKERS, ...(isObject && OBJECT_CHECKERS) };
  const arbitrary = yearArbitrary({ ...EVENTS, ...TALK_EVENTS, ...LIAR_EVENTS, ...(isObject && OBJECT_EVENTS) });
  const shrinksUntil = Date.now() + SHRINKING_MS;
  let last;
  const property = fc.asyncProperty(arbitrary, async (drawn) => {
    if (last !== undefined && Date.now() > shrinksUntil) return true;
    const trace = [];
    const world = new World(drawn, { isObject, checkers, only, trace: explains && ((line) => trace.push(line)) });
    const error = await simulateYear(world, drawn).catch((error) => error);
    if (last !== undefined && (error === undefined || errorKind(error) !== errorKind(last.error))) return true;
    last = { error, trace, counts: collectCounts(world) };
    return error === undefined;
  });
  await fc.assert(property, { seed, numRuns: 1, endOnFailure: !explains }).catch((error) => {
    if (last?.error === undefined) throw error;
  });
  return last;
}
