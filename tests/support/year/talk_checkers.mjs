// @ts-nocheck
// Checkers for how pages display their conversations. They have the same structure as those in `checkers.mjs`.
//
// They compare snapshots with the simulated engine's state and make no API calls, so they cannot accidentally repair a
// view that has missed an update.

import { buildReportMessages } from "../../../web-client/ts/evidence/report_messages.ts";
import { OUTBOX_PREFIX } from "../../../web-client/ts/rules/conversation_keys.ts";
import { toHistoryEntry, readDescriptor } from "../../../web-client/ts/rules/evidence/history_lines.ts";
import { isOverdue, SOON_MS } from "./checkers.mjs";
import { postName } from "./page.mjs";
import { MINUTE } from "./scheduler.mjs";

export const TALK_CHECKERS = {
  "a view's rows match the conversation's export": (world) =>
    function* () {
      for (const { page, side, certified, rows } of world.readings.splice(0))
        for (const problem of findDifferences(side, rows, { from: 0, to: certified }))
          yield `${describe(page, side)}, read from the top, ${problem}`;
      for (const { page, side, snapshot, isSettled } of openVisits(world)) {
        const { rows, hasOlder, hasNewer, isLoading, error } = snapshot;
        const range = { from: hasOlder ? undefined : 0, to: isSettled && !hasNewer ? side.certified : 0 };
        for (const problem of findDifferences(side, rows, range)) yield `${describe(page, side)} ${problem}`;
        if (!isSettled) continue;
        if (isLoading || error) yield `${describe(page, side)} shows ${error ?? "nothing yet"}`;
        const uncertified = rows
          .filter(({ status, outbox }) => status !== "certified" && !outbox)
          .map(({ hash }) => hash);
        if (!hasNewer && uncertified.join() !== [...side.open.keys()].map(({ hash }) => hash).join())
          yield `${describe(page, side)} shows ${uncertified.length} uncertified posts, and has ${side.open.size}`;
      }
    },

  "the conversation list and unread counts match the conversations": (world) =>
    function* () {
      for (const { page, side, snapshot, isSettled } of openVisits(world))
        if (isSettled && page.engine !== world.shop.engine && !mayBeUnread(world, side, snapshot.unread))
          yield `${describe(page, side)} counts ${snapshot.unread} unread posts`;
      for (const page of openPages(world))
        for (const side of page.list ? page.engine.sides.values() : []) {
          const usedAt = page.visits.get(side.address)?.usedAt ?? 0;
          if (!isSettled(world, side, Math.max(page.list.since, usedAt))) continue;
          const line = page.list.live.get().conversations.find(({ address }) => address === side.address);
          for (const problem of findSummaryProblems(world, side, line))
            yield `the line of ${describe(page, side)} ${problem}`;
        }
    },

  "no post is silently lost": (world) =>
    function* () {
      for (const { page, side, row } of world.vanishedRows.splice(0))
        yield `${describe(page, side)} has lost the row of "${postName(row)}"`;
      for (const visit of openVisits(world)) {
        const { page, side, snapshot, isSettled } = visit;
        if (!isSettled || snapshot.hasNewer) continue;
        for (const { name, postId } of world.posts.filter((post) => post.side === side)) {
          if (side.history.some((post) => post.postId === postId)) continue;
          const row = snapshot.rows.find((one) => one.postId === postId);
          if (row === undefined) yield `${describe(page, side)} lacks "${name}"`;
          else if (!isExplained(world, visit, row))
            yield `${describe(page, side)} shows "${name}" as ${row.status}, and not why it is not certified`;
        }
      }
    },

  "retiring strands no post": (world) =>
    function* () {
      for (const { engine, calledAt, at } of world.retirements.splice(0))
        for (const { name, side, postId, at: sentAt } of world.posts.filter((post) => post.at < calledAt)) {
          const hasEnded = side.others.some((member) => world.registry.retiredAt(member) <= at);
          // Exempt the post if an earlier retirement warned the user that it would be lost.
          const wasReported = sentAt <= engine.warnedAt;
          if (side.engine !== engine || hasEnded || wasReported) continue;
          if (side.unsent.some((post) => post.postId === postId) || engine.database.peek(OUTBOX_PREFIX + postId))
            yield `"${name}" has not left`;
          // In the simulation, a post needs the vote of every member.
          const published = side.topic.published.find((post) => post.postId === postId);
          if (published && !published.storedBy.includes(engine.address)) yield `"${name}" lacks its author's vote`;
        }
    },

  "activity in one conversation never blocks another": (world) =>
    function* () {
      for (const { name, error } of world.unfairRejections.splice(0)) yield `${name} is refused: ${error.message}`;
      for (const { page, side, snapshot, isSettled } of openVisits(world)) {
        const causes = {
          isFull: side.verdict === "used-up",
          isBlocked: side.verdict === "blocked" || side.engine.contacts.blocks(side),
          isEnded: hasRetiredMember(world, side),
        };
        for (const [flag, hasCause] of Object.entries(causes))
          if (isSettled && snapshot[flag] && !hasCause) yield `${describe(page, side)} has ${flag}`;
        for (const { agent, isAwaited } of isSettled ? snapshot.members : [])
          if (isAwaited && side.open.size === 0) yield `${describe(page, side)} waits for ${world.labelOf(agent)}`;
      }
    },
};

/**
 * Returns whether a rejected call is explained by the state of its own conversation, the calling device or the
 * deployment. Call this as soon as the call has failed.
 */
export function isJustifiedRejection(world, { error, engine, side, parties, isFirst, calledAt }) {
  const { registry, limits } = world;
  const wasCutOff = engine.onlineSince > calledAt || world.recoveredAt(["registry"]) >= calledAt;
  switch (error.code) {
    case "closed":
      return true;
    case "network-unavailable":
      return wasCutOff && isFirst !== false;
    case "device-retired":
      return registry.isRetired(engine.address);
    case "certification-unavailable":
      if (error.retryable) return side.unfinished.size >= limits.unfinishedPosts;
      return side.verdict === "waits" || hasRetiredMember(world, side);
    case "blocked":
      return engine.contacts.blocks(side);
    case "forgotten":
      return engine.forgotten.has(side.address);
    case "delivery-pending":
      return (
        wasCutOff ||
        engine.database.keys().some((key) => key.startsWith(OUTBOX_PREFIX)) ||
        engine.sides.values().some((side) => side.unfinished.size > 0 || side.verdict === "blocked")
      );
    case "quota-exceeded":
      return engine === world.shop.engine && world.recoveredAt(["full"]) >= calledAt;
    case "unknown-agent":
      return parties?.some((party) => party.startsWith("user:") && !hadDevice(world, party, engine, calledAt));
    default:
      return false;
  }
}

/** Returns whether `user` has had a device that `engine` could address for the whole time from `since` until now. */
function hadDevice(world, user, engine, since) {
  const isAccepted = (device) =>
    engine !== world.shop.engine || (world.shop.accepts(device) && device.acceptedAt < since - SOON_MS);
  const isUsable = (device) => device.registeredAt < since && !device.isRetired && isAccepted(device);
  return world.recoveredAt(["suspension"], [user]) < since && world.devicesOf(user).some(isUsable);
}

const hasRetiredMember = ({ registry }, { topic }) => topic.members.some((member) => registry.isRetired(member));

export const describe = (page, side) => `${page.label}'s conversation with ${side.engine.world.labelOf(side.address)}`;

function openPages({ pages }) {
  for (const page of pages) if (!page.process.isRunning) pages.delete(page);
  return pages;
}

/** Returns whether a page has had enough time to display the latest change to a conversation. */
const isSettled = (world, side, since) => isOverdue(world, side.changedAt, side.engine.contacts.changedAt, since);

export function* openVisits(world) {
  for (const page of openPages(world))
    for (const { view, side, usedAt, waitingSince } of page.visits.values())
      if (side.phase !== "forgotten" && !side.engine.contacts.isDeclined(side))
        yield { page, side, waitingSince, snapshot: view.get(), isSettled: isSettled(world, side, usedAt) };
}

/** Returns the messages that a report on a member's history would list, starting at position `from`. */
export function messagesInReport(side, from) {
  const [, descriptor, ...records] = side.page({ start: { position: from }, limit: Infinity }).split("\n");
  const { members } = readDescriptor(descriptor);
  const posts = records.map((line, position) => toHistoryEntry(JSON.parse(line), position, members));
  return buildReportMessages({ posts, members: [...members.values()] });
}

/**
 * A cache of the report lines built so far, keyed by topic. Caching is safe because a line's author and parts do not
 * depend on other posts.
 */
const reports = new WeakMap();

/** Returns the author and parts of each certified post, as an export's report would show them. */
function exportReport(side) {
  if (!reports.has(side.topic)) reports.set(side.topic, []);
  const report = reports.get(side.topic);
  if (report.length < side.certified)
    for (const { author, parts } of messagesInReport(side, report.length))
      report.push({ author: `agent:${author}`, parts });
  return report.slice(0, side.certified);
}

/**
 * Yields the differences between `rows` and the export's report. The certified rows must come first and match
 * consecutive lines of the report, starting at `from` (if given) and extending at least to `to`.
 */
function* findDifferences(side, rows, { from, to }) {
  const report = exportReport(side);
  const certified = rows.filter(({ status }) => status === "certified");
  const first = from ?? certified[0]?.entry.position ?? to;
  for (const [index, row] of certified.entries()) {
    const line = report[first + index];
    if (
      row.author !== line?.author ||
      rows[index] !== row ||
      row.text !== line.parts.map(({ text }) => text).join("\n")
    )
      yield `has "${row.text.slice(0, 80)}" in place of line ${first + index + 1}`;
  }
  if (first + certified.length < to) yield `ends with line ${first + certified.length} of ${to}`;
}

/**
 * Returns whether `count` is a valid unread count. A range is allowed, because a page that crashed during `markRead`
 * may or may not have marked a post.
 */
function mayBeUnread(world, side, count) {
  const marks = world.readMarksOf(side);
  const { history, engine } = side;
  const delivered = [...engine.inbox.values()].flatMap((delivery) => (delivery.side === side ? delivery.post : []));
  // Only `markRead` may remove a message from the inbox, and only up to the last row passed to it.
  const posts = [...history, ...side.open.keys()];
  const unshown = posts.slice(posts.findLastIndex(({ hash }) => marks.has(hash)) + 1);
  const states = [...new Set([...delivered, ...unshown, ...side.open.keys()])]
    .filter((post) => post.author !== engine.address)
    .map(({ hash }) => marks.get(hash));
  const countOf = (...wanted) => states.filter((state) => wanted.includes(state)).length;
  return count >= countOf(undefined) && count <= countOf(undefined, "reading");
}

function* findSummaryProblems(world, side, line) {
  const { contacts } = side.engine;
  const posts = [...side.history.slice(-1), ...side.open.keys()];
  // An uncertified post does not count as the newest if it was written before the last certified post.
  const certified = side.history.at(-1);
  const isNewest = (post) => post === certified || certified?.at === undefined || post.at >= certified.at;
  const last = posts.findLast(isNewest);
  const isInvitation = contacts.isInvitation(side) && side.verdict !== "blocked";
  if (side.isDirect ? contacts.blocks(side) : contacts.isDeclined(side)) {
    if (line !== undefined) yield "is there, although it is blocked";
  } else if (line === undefined) {
    if (last !== undefined || isInvitation) yield "is missing";
  } else {
    if (line.last?.hash !== last?.hash && !line.last?.outbox) yield `ends with "${line.last?.text.slice(0, 80)}"`;
    if (!mayBeUnread(world, side, line.unread)) yield `counts ${line.unread} unread posts`;
    if (line.isInvitation !== isInvitation) yield `has isInvitation: ${line.isInvitation}`;
  }
}

/** Returns whether a view's snapshot shows a correct reason why `row` is not certified. */
function isExplained(world, { side, snapshot, waitingSince }, row) {
  const { members, isFull, isBlocked } = snapshot;
  const { engine } = side;
  if (row.outbox && row.error) return true;
  if (row.status === "failed") return Boolean(row.error) && hasRetiredMember(world, side);
  if (isFull || isBlocked) return true;
  // While the device is offline or has just reconnected, the page's connection status already explains the wait.
  if (row.status === "waiting" && !isOverdue(world, engine.onlineSince + SOON_MS)) return true;
  const lookedUpSince = Math.max(engine.onlineSince, world.recoveredAt(["registry"]));
  // A view may learn of a retirement late, because it pauses between Registry lookups for a minute, or for as long as
  // it has already waited if that is longer.
  const mayComeBack = (agent) => {
    const knowableAt = Math.max(world.registry.retiredAt(agent) ?? Infinity, lookedUpSince);
    return !isOverdue(world, knowableAt + Math.max(MINUTE, knowableAt - waitingSince));
  };
  const isAway = (agent) => {
    const other = side.topic.sides.find((one) => one.engine.address === agent);
    return (
      other.phase === "forgotten" || !isOverdue(world, other.engine.onlineSince, other.readSince, engine.onlineSince)
    );
  };
  return members.some(({ agent, isAwaited }) => isAwaited && isAway(agent) && mayComeBack(agent));
}
