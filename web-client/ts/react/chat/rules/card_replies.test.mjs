// Tests that the buttons of an app card send only one reply, and only to a post that the user has read.

import assert from "node:assert/strict";
import { test } from "node:test";
import { acceptsCardReplies, awaitsOwnReply, repliesToShow, buildThreads, isSameThread } from "./card_replies.ts";

const OFFER = { hash: "offer", status: "certified" };
const reply = (mine) => ({ hash: `reply ${mine}`, replyTo: "offer", mine });
const threadOf = (...rows) => buildThreads(rows).get("offer");

test("cards accept replies only while the user can write", () => {
  assert.equal(acceptsCardReplies("open", { changedRows: [] }), true);
  assert.equal(acceptsCardReplies("closed", { changedRows: [] }), false);
});

test("cards accept no replies after a post has changed", () => {
  assert.equal(acceptsCardReplies("open", { changedRows: [OFFER] }), false);
});

test("a card awaits a reply until the user has sent one, even if that reply is certified first", () => {
  assert.equal(awaitsOwnReply(threadOf(OFFER, reply(false))), true);
  assert.equal(awaitsOwnReply(threadOf(OFFER, reply(true))), false);
  assert.equal(awaitsOwnReply(threadOf(reply(true), OFFER)), false);
});

test("a card in a failed post awaits no reply", () => {
  assert.equal(awaitsOwnReply(threadOf({ ...OFFER, status: "failed" })), false);
});

test("replies belong to the first of two rows with the same hash", () => {
  assert.equal(threadOf(OFFER, { ...OFFER }).row, OFFER);
});

test("a thread changes if its row changes, or a reply is added or replaced", () => {
  const first = reply(false);
  const thread = threadOf(OFFER, first);
  assert.equal(isSameThread(thread, threadOf(OFFER, first)), true);
  assert.equal(isSameThread(thread, threadOf({ ...OFFER }, first)), false);
  assert.equal(isSameThread(thread, threadOf(OFFER, first, reply(true))), false);
  assert.equal(isSameThread(thread, threadOf(OFFER, reply(true))), false);
});

test("a reply that the outbox has refused is not shown as an answer, but still blocks a second one", () => {
  const replies = ["waiting", "failed"].map((status) => ({ mine: true, status, outbox: {} }));
  assert.deepEqual(repliesToShow({ replies }), replies.slice(0, 1));
  assert.equal(awaitsOwnReply({ row: {}, replies: replies.slice(1) }), false);
});
