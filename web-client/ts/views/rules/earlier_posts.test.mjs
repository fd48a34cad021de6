// Tests the batches and limits with which a view loads the posts that precede its window.

import assert from "node:assert/strict";
import { test } from "node:test";
import { withMoreEarlierPosts } from "./earlier_posts.ts";

/** Returns the number of earlier posts after each batch, for a window that starts at `start`. */
function batches(start, lengthAt = () => 1) {
  const posts = Array.from({ length: start }, (_, at) => ({
    content: [{ type: "text", text: "a".repeat(lengthAt(at)) }],
  }));
  const counts = [];
  let window = { start, from: start };
  while ((window = withMoreEarlierPosts(window, posts.slice(window.from)))) counts.push(start - window.from);
  return counts;
}

test("earlier posts are loaded in growing batches, up to a limit", () => {
  assert.deepEqual(batches(600), [8, 16, 32, 64, 128, 192, 256, 320, 384, 448, 512]);
});

test("the batches stop at the first post of the history", () => {
  assert.deepEqual([batches(20), batches(0)], [[8, 16, 20], []]);
});

test("the batches stop early when they reach long posts, even after many short ones", () => {
  assert.equal(batches(590, (at) => (at < 334 ? 30_000 : 1)).at(-1), 256 + 64);
});
