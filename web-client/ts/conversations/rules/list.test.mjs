// Tests which post the conversation list shows for a conversation, and where it sorts the conversation.

import assert from "node:assert/strict";
import { test } from "node:test";
import { withContext } from "../../rules/content/post_context.ts";
import { nextSortPosition, pickLastPost, sortingTime } from "./list.ts";
import { buildRowHeader } from "./post_rows.ts";

/** Returns the row of a post that its author has dated `at`. */
const row = (hash, at, more) =>
  buildRowHeader(
    { author: "agent:bob", hash, content: withContext(hash, { at, after: null }), check: "ok", storedBy: [], ...more },
    { viewer: { address: "agent:own" }, members: [], start: 0 },
  );

test("pickLastPost() prefers an announced post only if it is newer and not dated in the future", () => {
  const last = (certified, at) => pickLastPost([...certified, row("announced", at, { stage: "sent" })], 100)?.hash;
  assert.deepEqual(
    [40, 60, 200].map((at) => last([row("certified", 50)], at)),
    ["certified", "announced", "certified"],
  );
  assert.equal(last([], 200), "announced");
});

test("the conversation list uses a post's backend arrival time instead of its author's date", () => {
  const rows = [row("postdated", 9_000, { receivedAt: 50 }), row("backdated", 1, { stage: "sent", receivedAt: 60 })];
  assert.equal(pickLastPost(rows, 100).hash, "backdated");
  assert.equal(nextSortPosition(undefined, rows[1], 1, 100).time, 60);
});

test("a false post date cannot pin a conversation to the top of the list or move it down", () => {
  const first = nextSortPosition(undefined, { hash: "a", at: 9_000 }, 1, 100);
  assert.deepEqual(first, { posts: 1, hash: "a", time: 100 });
  assert.equal(nextSortPosition(first, { hash: "a", at: 9_000 }, 1, 500).time, 100);
  assert.equal(nextSortPosition(first, undefined, 2, 500).time, 100);
  assert.equal(nextSortPosition(first, { hash: "b", at: 1 }, 2, 500).time, 100);
  assert.equal(nextSortPosition(first, { hash: "b", at: 300 }, 2, 500).time, 300);
  assert.equal(nextSortPosition(first, { hash: "b", at: undefined }, 2, 500).time, 500);
  assert.deepEqual([sortingTime(first, true), sortingTime(undefined, false)], [100, 0]);
  assert.ok(sortingTime(undefined, true) > Date.now());
});
