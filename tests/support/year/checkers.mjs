// @ts-nocheck
// The invariant checkers for the year-long simulation. Each checker takes the `World`, and returns a generator function
// that yields the current violations of its invariant.
//
// A liveness property must hold within `SOON_MS` of the last event that could delay it, so checkers can run at any
// time.

import { DAY, MINUTE, SECOND } from "./scheduler.mjs";

export const SOON_MS = 30 * SECOND;

/**
 * How long after an event the simulation is considered quiet: every fault has cleared, and every retry has backed off
 * to a long interval.
 */
export const QUIET_MS = 7 * DAY;

/** The time within which `serve` guarantees to detect a retired device, provided that the Registry is reachable. */
const RETIREMENT_MS = MINUTE;

/**
 * The maximum number of engine calls that the shop may make per day for each conversation with pending messages.
 * Polling every five minutes would far exceed it.
 */
const CALLS_A_DAY = 50;
const TIMERS_MAX = 20;

/** Warnings that concern a single post: its sender is not authorized, or the conversation does not accept the reply. */
const SINGLE_POST_WARNINGS = ["delivery dropped", "delivery held"];

export const isOverdue = ({ time }, ...since) => time.now > Math.max(...since) + SOON_MS;

/**
 * Yields the posts that the shop should have answered by now. The deadline applies even while the shop's `values` store
 * is full.
 */
function* postsDueForReply(world) {
  const { shop } = world;
  for (const post of world.posts) {
    const { topic, engine, others } = post.side;
    const device = world.deviceAt(engine.address);
    // Messages from a suspended device are dropped, so no reply is due.
    if (!others.includes(shop.address) || device.wasBarred) continue;
    const since = topic.sides.flatMap(({ engine, readSince }) => [engine.onlineSince, readSince]);
    const recoveredAt = world.recoveredAt(["handler", "registry"], [device.user]);
    if (isOverdue(world, post.at, shop.steadySince, device.acceptedAt, recoveredAt, ...since) && shop.accepts(device))
      yield post;
  }
}

/**
 * Yields the texts that are duplicated or out of order within their series. Each text consists of a series name and an
 * increasing number.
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
  "every call eventually settles": (world) =>
    function* () {
      for (const call of world.calls) {
        if (call.process.phase === "crashed") world.calls.delete(call);
        else if (isOverdue(world, call.dueFrom)) yield `${call.name} still waits`;
      }
    },

  "the handler never receives a message from a retired or unaccepted device": (world) => {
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

  "messages are delivered at most once and in order": (world) =>
    function* () {
      for (const names of world.messages.values())
        for (const name of findOutOfOrder(names)) yield `"${name}" is posted`;
      const handled = new Set(world.shop.handled.map(({ name }) => name));
      for (const name of findOutOfOrder(handled)) yield `the handler gets "${name}"`;
    },

  "every message is eventually answered": (world) =>
    function* () {
      const unacknowledged = new Set(world.shop.engine.inbox.values().map(({ post }) => post.hash));
      for (const { name, side, hash } of postsDueForReply(world)) {
        if (!world.messages.get(side.topic)?.includes(`re ${name}`)) yield `"${name}" has no reply`;
        if (unacknowledged.has(hash)) yield `"${name}" is still in the inbox`;
      }
    },

  "warnings are not repeated or logged without a cause": (world) => {
    /** The process that most recently logged each line, keyed by the line's text. */
    const reporters = new Map();
    return function* () {
      for (const { process, message, fields, line, at } of world.reports.splice(0)) {
        if (at <= world.recoveredAt(["outage", "handler", "registry", "full"]) + SOON_MS) continue;
        // A process that is shutting down is expected to report its interrupted work.
        if (fields.code === "device-retired" || fields.code === "closed") continue;
        // A lookup that loses a race with an erasure is also expected to report an error.
        if (world.shop.engine.forgotten.has(fields.conversation)) continue;
        if (!SINGLE_POST_WARNINGS.includes(message)) yield `a report without a fault: ${line}`;
        if (reporters.get(line) === process) yield `a second report: ${line}`;
        reporters.set(line, process);
      }
    };
  },

  "the rate of engine calls stays bounded while users are offline": (world) => {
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

  "the number of timers stays bounded while users are offline": (world) =>
    function* () {
      for (const { timers } of world.shop.running)
        if (timers.size > TIMERS_MAX + world.calls.size && isOverdue(world, world.lastEventAt))
          yield `the shop has ${timers.size} timers`;
    },
};
