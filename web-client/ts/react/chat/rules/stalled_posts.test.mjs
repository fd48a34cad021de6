// Tests which posts the chat offers to set aside, and when.

import assert from "node:assert/strict";
import { test } from "node:test";
import { findStalledPosts, stalledInMs } from "./stalled_posts.ts";

/** Creates a row from shorthand such as "a1", for a post by "a" that arrived at time 1. */
const rowOf = (hash, fields) => ({ hash, author: hash[0], receivedAt: Number(hash.slice(1)), ...fields });
const certified = (hash) => rowOf(hash, { entry: {} });
const proposed = (hash) => rowOf(hash, { progress: { stage: "proposed" } });
const sent = (hash) => rowOf(hash, { progress: { stage: "sent" } });

/** Returns the posts that "b" is offered in a conversation with this many members. */
const stalledAmong = (members, ...rows) =>
  findStalledPosts({ rows, members: Array(members) }, "b").map(({ hash }) => hash);

test("in a group of four, the announced posts of one other member are offered together", () => {
  assert.deepEqual(stalledAmong(4, certified("a1"), sent("b2"), sent("a3"), sent("c4"), sent("a5")), ["a3", "a5"]);
});

test("a post is not offered while it is previewed, being certified, or queued behind its author's proposal", () => {
  assert.deepEqual(stalledAmong(4, { ...sent("a1"), receivedAt: undefined }), []);
  assert.deepEqual(stalledAmong(4, proposed("a1"), sent("a2")), []);
});

test("another member's proposal does not interrupt the offer", () => {
  assert.deepEqual(stalledAmong(4, proposed("c1"), sent("a2")), ["a2"]);
});

test("with two or three members, a post is offered only once a later one by its author is certified", () => {
  for (const members of [2, 3]) {
    assert.deepEqual(stalledAmong(members, certified("a1"), certified("c3"), sent("a2"), sent("a4")), []);
    assert.deepEqual(stalledAmong(members, certified("a3"), sent("a2")), ["a2"]);
  }
});

test("a new post is reported after five seconds, and an old one after 1.5, whatever the clock says", () => {
  const delays = [60_000, 58_000, 0, 90_000].map((receivedAt) => stalledInMs(60_000, receivedAt));
  assert.deepEqual(delays, [5_000, 3_000, 1_500, 5_000]);
});
