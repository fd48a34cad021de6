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
  const { isOverdue = true, isFinal = false, arrival = 1, witnesses = "" } = more;
  const [own] = agents(reader);
  const members = agents(group).map((agent) => ({ agent, device: agents(retired).includes(agent) ? "retired" : "ok" }));
  const steps = { stage, signedBy: agents(signed), storedBy: agents(stored), votesNeeded: Math.min(group.length, 3) };
  const facts = { check: "ok", receivedAt: arrival || undefined };
  const row = buildRowHeader(
    { author: "agent:a", hash: "h", content: [], ...steps, isSigning: more.isSigning, ...facts },
    { viewer: { address: own }, members, start: 0 },
  );
  const context = { own, members, witnesses: agents(witnesses), isFinal, isQueued: more.isQueued };
  const outcome = postDisplayStatus(row, context, isOverdue);
  return [outcome.kind, ...(outcome.members ?? [])].join(" ").replaceAll("agent:", "");
}

test("the status of the user's own post shows who it waits for and whether the user must be online", () => {
  assert.equal(said("recorded"), "waitingToSend");
  assert.equal(said("sent"), "mustBeOnline");
  assert.equal(said("proposed", { signed: "ab" }), "waitingThenMustBeOnline c d");
  assert.equal(said("proposed", { group: "ab", signed: "a" }), "waitingThenMustBeOnline b");
  assert.equal(said("stored", { group: "abc", signed: "abc", stored: "ac" }), "waitingFor b");
});

test("a post shows `mustBeOnline` until the backend has its author's signature", () => {
  assert.equal(said("proposed", { signed: "a", isSigning: true }), "mustBeOnline");
  assert.equal(said("proposed", { signed: "a" }), "waitingThenMustBeOnline b c d");
});

test("a post needs its author until the author has voted, even if the others could form a quorum", () => {
  assert.equal(said("stored", { signed: "abc", stored: "bc" }), "waitingThenMustBeOnline d");
  assert.equal(said("stored", { signed: "abc", stored: "ab" }), "waitingFor c d");
});

test("a post's status omits a retired device", () => {
  assert.equal(said("proposed", { signed: "a", retired: "d" }), "waitingThenMustBeOnline b c");
});

test("a post's status omits witnesses, unless the wait is up to them", () => {
  const witnesses = "cd";
  assert.equal(said("stored", { witnesses, signed: "abcd", stored: "ac" }), "waitingFor b");
  assert.equal(said("stored", { witnesses, signed: "abcd", stored: "ab" }), "waitingFor c d");
  assert.equal(said("stored", { witnesses, signed: "abcd", stored: "a" }), "waitingFor c d");
});

test("another member's post is shown as waiting only for its author until the author has signed", () => {
  assert.equal(said("sent", { reader: "b" }), "waitingFor a");
  assert.equal(said("proposed", { reader: "b", signed: "bc" }), "waitingFor a");
  assert.equal(said("stored", { reader: "b", group: "ab", signed: "ab", stored: "b" }), "waitingFor a");
});

test("another member's queued post shows `queuedBehindPost` instead of waiting for its author", () => {
  assert.equal(said("sent", { reader: "b", isQueued: true }), "queuedBehindPost a");
  assert.equal(said("sent", { isQueued: true }), "mustBeOnline");
});

test("no waiting status is shown for a recent post, a preview or a chat in a terminal state", () => {
  assert.equal(said("sent", { isOverdue: false }), "sending");
  assert.equal(said("sent", { reader: "b", isOverdue: false }), "sent");
  assert.equal(said("sent", { reader: "b", arrival: 0 }), "sent");
  assert.equal(said("sent", { isFinal: true }), "sent");
});

test("overdueInMs() is 0 for an old post and is not extended by a date in the future", () => {
  assert.deepEqual(
    [0, 9_000, 1e12, undefined].map((since) => overdueInMs(10_000, since)),
    [0, 500, 1_500, 1_500],
  );
});

test("formatShortNames() truncates a long list with a count of the remaining names", () => {
  const show = new ChatPresenter({ locale: "en-GB" }, new Date(), assert.fail);
  assert.equal(show.formatShortNames(agents("abc")), "a, b and c");
  assert.equal(show.formatShortNames(agents("abcdefg")), "a, b and 5 others");
});
