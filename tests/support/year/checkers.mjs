// @ts-nocheck
// One checker for each invariant of the simulated year. Each gets the `World`, and returns a generator of the problems that it has now.
//
// A promise about time holds `SOON` after the last thing that could delay it. So a checker can look at any moment.

import { DAY, SECOND } from "./scheduler.mjs";

export const SOON = 30 * SECOND;

/** This long after an event, every fault is over, and every backoff is long. */
export const QUIET_MS = 7 * DAY;

/** The faults that may delay a post, and those that may delay a decision. Full values must not. */
const DELAY_POSTS = ["suspension", "unread", "registry", "full"];
const DELAY_DECISIONS = ["unread", "registry"];

export const isOverdue = ({ time }, ...since) => time.now > Math.max(...since) + SOON;

/** Since when nothing keeps the shop's posts from a device; `Infinity` if something does. */
function reachableSince(world, device) {
  const recoveredAt = world.recoveredAt(DELAY_POSTS, [device.user]);
  const readSince = device.engine.sides.get(world.shop.address)?.readSince ?? 0;
  return Math.max(world.shop.steadySince, device.engine.onlineSince, device.acceptedAt, readSince, recoveredAt);
}

const mayBeAsked = (world, device) => world.registry.stateOf(device.address) === "active" && world.shop.accepts(device);

const onlineDevices = ({ devices }) => devices.filter(({ engine }) => engine.isOnline);

const decisionsOn = ({ decisions }, { key }, verdict) =>
  decisions.filter((decision) => decision.key === key && decision.verdict === verdict);

/** The approved requests, each with the approvals that counted, and the `tick` at which the last of those was published. */
function* approved(world) {
  for (const request of world.shop.requests.values()) {
    const [ending] = request.endings;
    if (ending?.outcome !== "approved") continue;
    const counted = decisionsOn(world, request, "approve").filter(({ device }) => ending.signers.includes(device));
    yield { request, counted, decidingTick: Math.max(...counted.map(({ tick }) => tick)) };
  }
}

/** From when a request must end: its deadline, a rejection, or enough approvals of devices that were never barred. */
function decidedAt(world, request) {
  const approvals = decisionsOn(world, request, "approve").filter(({ device }) => device.barredTicks.length === 0);
  const usersUpTo = (index) => new Set(approvals.slice(0, index + 1).map(({ device }) => device.user)).size;
  const deciding = approvals.find((_, index) => usersUpTo(index) >= request.need);
  return Math.min(
    request.expiresAt,
    ...[deciding, decisionsOn(world, request, "reject")[0]].map((one) => one?.at ?? Infinity),
  );
}

/** Yields the texts that do not follow the earlier ones of their series. A text is the name of a series, and a growing number. */
function* outOfOrder(texts) {
  const last = new Map();
  for (const text of texts) {
    const [, series, number] = /^(.*) (\d+)$/.exec(text);
    if (Number(number) <= last.get(series)) yield text;
    last.set(series, Number(number));
  }
}

export const CHECKERS = {
  "a device has every open request": (world) =>
    function* () {
      for (const device of onlineDevices(world)) {
        if (!mayBeAsked(world, device) || world.devicesOf(device.user).length > world.limits.devicesPerRequest)
          continue;
        for (const { key, to, storedAt } of world.shop.openRequests) {
          const isDue = to.includes(device.user) && isOverdue(world, storedAt, reachableSince(world, device));
          if (isDue && !device.shown.requests.some((shown) => shown.key === key)) yield `${device.label} lacks ${key}`;
        }
      }
    },

  "a device shows how a request has ended": (world) =>
    function* () {
      for (const device of onlineDevices(world))
        for (const { key, status } of device.shown.requests) {
          const [ending] = world.shop.requests.get(key).endings;
          // A device knows by itself when a request has expired.
          if (status === ending?.outcome || status === "expired") continue;
          const isPending = ["open", "sending", "sent"].includes(status);
          if (!isPending || (ending && isOverdue(world, ending.at, reachableSince(world, device))))
            yield `${device.label} shows ${key} as ${status}, and it is ${ending?.outcome ?? "open"}`;
        }
    },

  "each approval ends once": (world) =>
    function* () {
      for (const request of world.shop.requests.values()) {
        const { key, id, to, endings, results } = request;
        if (endings.length > 1) yield `${key} has a second outcome`;
        if (results.some((outcome) => outcome !== endings[0]?.outcome)) yield `a call has another outcome of ${key}`;
        if (id === undefined || endings.length > 0) continue;
        const since = [decidedAt(world, request), world.shop.steadySince, world.recoveredAt(DELAY_DECISIONS, to)];
        if (isOverdue(world, ...since)) yield `${key} is still open`;
      }
    },

  "each call settles": (world) =>
    function* () {
      for (const call of world.calls) {
        if (call.process.phase === "crashed") world.calls.delete(call);
        else if (isOverdue(world, call.dueFrom())) yield `${call.name} still waits`;
      }
    },

  "an earlier rejection wins": (world) =>
    function* () {
      for (const { request, decidingTick } of approved(world))
        for (const { device, tick } of decisionsOn(world, request, "reject"))
          if (tick < decidingTick) yield `${request.key} is approved, although ${device.label} had rejected it`;
    },

  "a retired device approves nothing": (world) =>
    function* () {
      for (const { request } of approved(world)) {
        const [{ signers, at }] = request.endings;
        for (const { address, label } of signers)
          if (world.registry.retiredAt(address) < at - LOOKUP_MS) yield `${label} has approved ${request.key}`;
      }
    },

  "one user's acts refuse nothing to another": (world) =>
    function* () {
      for (const { name, error, request, at } of world.shop.refusals.splice(0)) {
        if (error.code === "quota-exceeded" && at <= world.recoveredAt(["full"]) && !name.includes("withdrawal"))
          continue;
        if (error.code === "network-unavailable" && at <= world.recoveredAt(["outage", "registry"]) + SOON) continue;
        const limit = error.code === "resource-exhausted" ? limitReached(world, request, at) : undefined;
        if (limit !== undefined) world.noteLimit(limit);
        else yield `${name} is refused: ${error.message}`;
      }
    },

  "a message arrives at most once, and in order": (world) =>
    function* () {
      for (const names of world.messages.values()) for (const name of outOfOrder(names)) yield `"${name}" is posted`;
      for (const text of outOfOrder(new Set(world.shop.handled))) yield `the handler gets "${text}"`;
    },

  "a message is answered": (world) =>
    function* () {
      for (const { name, side, at } of world.posts) {
        const { topic, engine, others } = side;
        const device = world.deviceAt(engine.address);
        // The messages of a suspended device are dropped.
        if (!others.includes(world.shop.address) || !world.shop.accepts(device) || device.barredTicks.length > 0)
          continue;
        const since = topic.sides.flatMap(({ engine, readSince }) => [engine.onlineSince, readSince]);
        if (
          isOverdue(world, at, reachableSince(world, device), ...since) &&
          !world.messages.get(topic)?.includes(`re ${name}`)
        )
          yield `"${name}" has no reply`;
      }
    },

  "reports do not grow with an absence": (world) => {
    /** When each report was last made. It names a user and a reason. */
    const reportedAt = new Map();
    return function* () {
      for (const { slot, message, fields, line, at } of world.reports.splice(0)) {
        if (
          ABOUT_ONE_POST.includes(message) ||
          at <= world.recoveredAt(["outage", "unread", "registry", "full"]) + SOON
        )
          continue;
        // A process that ends reports the work that was cut off.
        if (fields.code === "device-retired" || fields.code === "closed") continue;
        // So does a lookup that an erasure has overtaken.
        if (world.shop.engine.forgotten.has(fields.conversation)) continue;
        if (fields.to === undefined) yield `a report names nobody: ${line}`;
        // Two processes may both notice an absence.
        const key = `${slot} ${line}`;
        const hasVisited = world
          .devicesOf(fields.to)
          .some(({ engine }) => engine.wasOnlineAfter(reportedAt.get(key) - SOON));
        const wasErased = world.operator.erasedAt(fields.to) >= reportedAt.get(key);
        if (reportedAt.has(key) && !hasVisited && !wasErased) yield `a second report: ${line}`;
        reportedAt.set(key, at);
      }
    };
  },

  "work does not grow with an absence": (world) => {
    let before;
    return function* () {
      const { shop, time } = world;
      const now = { at: time.now, calls: shop.engine.calls, open: shop.openRequests.length };
      const days = (now.at - before?.at) / DAY;
      if (days > 20 && before.at >= world.lastEventAt + QUIET_MS) {
        const perDay = (now.calls - before.calls) / days / shop.processes.length;
        if (perDay > CALLS_A_DAY * (world.users.length + before.open))
          yield `${Math.round(perDay)} calls a day, with ${before.open} open requests`;
      }
      before = now;
    };
  },

  "memory does not grow with an absence": (world) =>
    function* () {
      const { shop, time } = world;
      if (time.now > Math.max(world.lastEventAt, shop.steadySince) + KEPT_MS)
        for (const key of shop.engine.database.keys()) {
          const entry = key.startsWith("delivery/entries/") && shop.engine.database.peek(key);
          if (entry) yield `the outbox still has a ${entry.payload.kind} for ${entry.to}`;
        }
      for (const { timers } of shop.running)
        if (timers.size > TIMERS_MAX + world.calls.size && isOverdue(world, world.lastEventAt))
          yield `the shop has ${timers.size} timers`;
    },
};

/** The longest time between the Registry's answer and the outcome that relies on it. */
const LOOKUP_MS = 2 * SECOND;

/** These warnings are each caused by one post: of a device that may not speak, or one that its conversation does not take. */
const ABOUT_ONE_POST = ["decision ignored", "delivery dropped", "delivery held", "posting a decision failed"];

/** The shop's calls of its engine, for each user and each open request. Polling every five minutes would take far more. */
const CALLS_A_DAY = 500;
const TIMERS_MAX = 20;
/** The longest life of a request, the 30 days that its outcome waits for a device, and a daily review. */
const KEPT_MS = (45 + 30 + 2) * DAY;

/**
 * The name of the limit that a request's causer or addressee had reached, or `undefined`.
 * Without `causedBy`, a single addressee is the causer, and else the shop.
 */
function limitReached({ shop, limits }, request, at) {
  const causerOf = ({ causedBy, to }) => causedBy ?? (to.length === 1 ? to[0] : shop);
  const overlaps = ({ calledAt, refusedAt = Infinity, endings }) =>
    calledAt <= at && Math.min(refusedAt, endings[0]?.at ?? Infinity) >= request.calledAt;
  const open = [...shop.requests.values()].filter((other) => other !== request && overlaps(other));
  if (open.filter((other) => causerOf(other) === causerOf(request)).length >= limits.openPerCauser)
    return "openPerCauser";
  const isFull = (user) => open.filter(({ to }) => to.includes(user)).length >= limits.openPerAddressee;
  return request.to.some(isFull) ? "openPerAddressee" : undefined;
}
