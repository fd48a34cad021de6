// @ts-nocheck
// One checker for each invariant of the simulated year. Each gets the `World`, and returns a generator of the problems
// that it has now.
//
// A promise about time holds `SOON_MS` after the last thing that could delay it. So a checker can look at any moment.

import { DAY, MINUTE, SECOND } from "./scheduler.mjs";

export const SOON_MS = 30 * SECOND;

/** This long after an event, every fault is over, and every backoff is long. */
export const QUIET_MS = 7 * DAY;

/** `serve` promises to learn of a retirement within this time, if the Registry answers. */
const RETIREMENT_MS = MINUTE;

/**
 * The shop's calls of its engine, for each conversation whose messages wait. Polling every five minutes would take far
 * more.
 */
const CALLS_A_DAY = 50;
const TIMERS_MAX = 20;

/** The warnings about a post of a device that may not speak, or about a reply that its conversation does not take. */
const SINGLE_POST_WARNINGS = ["delivery dropped", "delivery held"];

export const isOverdue = ({ time }, ...since) => time.now > Math.max(...since) + SOON_MS;

/** Yields the posts that the shop must have answered by now. Full values are no excuse. */
function* postsDueForReply(world) {
  const { shop } = world;
  for (const post of world.posts) {
    const { topic, engine, others } = post.side;
    const device = world.deviceAt(engine.address);
    // The messages of a suspended device are dropped.
    if (!others.includes(shop.address) || device.wasBarred) continue;
    const since = topic.sides.flatMap(({ engine, readSince }) => [engine.onlineSince, readSince]);
    const recoveredAt = world.recoveredAt(["handler", "registry"], [device.user]);
    if (isOverdue(world, post.at, shop.steadySince, device.acceptedAt, recoveredAt, ...since) && shop.accepts(device))
      yield post;
  }
}

/**
 * Yields the texts that do not follow the earlier ones of their series. A text is the name of a series, and a growing
 * number.
 */
function* findOutOfOrder(texts) {
  const last = new Map();
  for (const text of texts) {
    const [, series, number] = /^(.*) (\d+)$/.exec(text);
    if (Number(number) <= last.get(series)) yield text;
    last.set(series, Number(number));
  }
}

export const CHECKERS = {
  "each call settles": (world) =>
    function* () {
      for (const call of world.calls) {
        if (call.process.phase === "crashed") world.calls.delete(call);
        else if (isOverdue(world, call.dueFrom)) yield `${call.name} still waits`;
      }
    },

  "the handler gets nothing from a retired or unaccepted device": (world) => {
    let seen = 0;
    return function* () {
      const { handled } = world.shop;
      for (const { name, device, at, isAccepted, couldLookUpSince } of handled.slice(seen)) {
        const knowableAt = Math.max(world.registry.retiredAt(device.address) ?? Infinity, couldLookUpSince);
        if (!isAccepted || at > knowableAt + RETIREMENT_MS + SOON_MS) yield `it gets "${name}"`;
      }
      seen = handled.length;
    };
  },

  "a message arrives at most once, and in order": (world) =>
    function* () {
      for (const names of world.messages.values())
        for (const name of findOutOfOrder(names)) yield `"${name}" is posted`;
      const handled = new Set(world.shop.handled.map(({ name }) => name));
      for (const name of findOutOfOrder(handled)) yield `the handler gets "${name}"`;
    },

  "a message is answered": (world) =>
    function* () {
      const unacknowledged = new Set(world.shop.engine.inbox.values().map(({ post }) => post.hash));
      for (const { name, side, hash } of postsDueForReply(world)) {
        if (!world.messages.get(side.topic)?.includes(`re ${name}`)) yield `"${name}" has no reply`;
        if (unacknowledged.has(hash)) yield `"${name}" is still in the inbox`;
      }
    },

  "reports do not grow with an absence": (world) => {
    /** The process that has last made each report. */
    const reporters = new Map();
    return function* () {
      for (const { process, message, fields, line, at } of world.reports.splice(0)) {
        if (at <= world.recoveredAt(["outage", "handler", "registry", "full"]) + SOON_MS) continue;
        // A process that ends reports the work that was cut off.
        if (fields.code === "device-retired" || fields.code === "closed") continue;
        // So does a lookup that an erasure has overtaken.
        if (world.shop.engine.forgotten.has(fields.conversation)) continue;
        if (!SINGLE_POST_WARNINGS.includes(message)) yield `a report without a fault: ${line}`;
        if (reporters.get(line) === process) yield `a second report: ${line}`;
        reporters.set(line, process);
      }
    };
  },

  "work does not grow with an absence": (world) => {
    let before;
    return function* () {
      const { shop, time } = world;
      const waiting = new Set(shop.engine.inbox.values().map(({ side }) => side)).size;
      const now = { at: time.now, calls: shop.engine.calls, waiting };
      const days = (now.at - before?.at) / DAY;
      if (days > 20 && before.at >= world.lastEventAt + QUIET_MS) {
        const perDay = (now.calls - before.calls) / days;
        if (perDay > CALLS_A_DAY * (1 + before.waiting))
          yield `${Math.round(perDay)} calls a day, with ${before.waiting} waiting conversations`;
      }
      before = now;
    };
  },

  "memory does not grow with an absence": (world) =>
    function* () {
      for (const { timers } of world.shop.running)
        if (timers.size > TIMERS_MAX + world.calls.size && isOverdue(world, world.lastEventAt))
          yield `the shop has ${timers.size} timers`;
    },
};
