// Tests the status shown for an uncertified post. `tests/agents/needs_author.test.mjs` checks the rule against real
// engines.

import assert from "node:assert/strict";
import { test } from "node:test";
import { buildRowHeader } from "../../../conversations/rules/post_rows.ts";
import { ChatPresenter } from "../presenter.ts";
import { postDisplayStatus, overdueInMs } from "./post_status.ts";

const agents = (letters) => Array.from(letters, (letter) => `agent:${letter}`);

/** Returns the status that `reader` sees for a post by member `a`. Each letter stands for one member. */
function said(stage, { group = "abcd", signed = "", stored = "", retired = "", reader = "a", ...more } = {}) {
  const { isOverdue = true, isFinal = false, arrival = 1 } = more;
  const [own] = agents(reader);
  const members = agents(group).map((agent) => ({ agent, device: agents(retired).includes(agent) ? "retired" : "ok" }));
  const steps = { stage, signedBy: agents(signed), storedBy: agents(stored), votesNeeded: Math.min(group.length, 3) };
  const facts = { viewer: { address: own }, members, start: 0, checks: new Map(), unread: new Set() };
  const row = buildRowHeader(
    { author: "agent:a", hash: "h", content: [], ...steps, isSigning: more.isSigning },
    { ...facts, arrivals: new Map([["h", arrival]]) },
  );
  const outcome = postDisplayStatus(row, { own, members, isFinal, isQueued: more.isQueued }, isOverdue);
  return [outcome.kind, ...(outcome.members ?? [])].join(" ").replaceAll("agent:", "");
}

test("her own post says whom it waits for, and whether it needs her again", () => {
  assert.equal(said("recorded"), "waitingToSend");
  assert.equal(said("sent"), "mustBeOnline");
  assert.equal(said("proposed", { signed: "ab" }), "waitingFor c d");
  assert.equal(said("proposed", { group: "ab", signed: "a" }), "waitingThenMustBeOnline b");
  assert.equal(said("stored", { group: "abc", signed: "abc", stored: "ac" }), "waitingFor b");
});

test("a post needs its author until the backend has the author's signature", () => {
  assert.equal(said("proposed", { signed: "a", isSigning: true }), "mustBeOnline");
  assert.equal(said("proposed", { signed: "a" }), "waitingFor b c d");
});

test("a retired device is not awaited, and the others need the author's vote in its place", () => {
  assert.equal(said("proposed", { signed: "a", retired: "d" }), "waitingThenMustBeOnline b c");
});

test("another's post waits only for its author until she has signed it", () => {
  assert.equal(said("sent", { reader: "b" }), "waitingFor a");
  assert.equal(said("proposed", { reader: "b", signed: "bc" }), "waitingFor a");
  assert.equal(said("stored", { reader: "b", group: "ab", signed: "ab", stored: "b" }), "waitingFor a");
});

test("a post behind another does not blame its author, who may be online", () => {
  assert.equal(said("sent", { reader: "b", isQueued: true }), "queuedBehindPost a");
  assert.equal(said("sent", { isQueued: true }), "mustBeOnline");
});

test("no wait is shown for a fresh post, for a preview, or in a final state", () => {
  assert.equal(said("sent", { isOverdue: false }), "sending");
  assert.equal(said("sent", { reader: "b", isOverdue: false }), "sent");
  assert.equal(said("sent", { reader: "b", arrival: 0 }), "sent");
  assert.equal(said("sent", { isFinal: true }), "sent");
});

test("an old post is overdue at once, and a date in the future delays nothing", () => {
  assert.deepEqual(
    [0, 9_000, 1e12, undefined].map((since) => overdueInMs(10_000, since)),
    [0, 500, 1_500, 1_500],
  );
});

test("a long list of awaited members ends with a count", () => {
  const show = new ChatPresenter({ locale: "en-GB" }, new Date(), assert.fail);
  assert.equal(show.formatShortNames(agents("abc")), "a, b and c");
  assert.equal(show.formatShortNames(agents("abcdefg")), "a, b and 5 others");
});
