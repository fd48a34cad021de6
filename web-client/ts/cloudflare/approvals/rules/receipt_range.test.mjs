import assert from "node:assert/strict";
import { test } from "node:test";
import { widenToCitedPosts } from "./receipt_range.ts";

const hashOf = (position) => `pit_${String(position).padStart(43, "0")}`;

/**
 * Returns 40 posts by alternating authors. `citations` maps a post's position to extra context fields, such as
 * `replyTo`.
 */
function historyWith(citations) {
  return Array.from({ length: 40 }, (_, position) => {
    const context = { at: 0, after: position > 0 ? hashOf(position - 1) : null, ...citations[position] };
    return { position, hash: hashOf(position), author: position % 2 ? "user" : "assistant", context };
  });
}

const RANGE = { from: 30, to: 31 };

test("a receipt omits the request that its proposal replies to", () => {
  const entries = historyWith({ 30: { replyTo: hashOf(29) }, 31: { replyTo: hashOf(30) } });
  assert.deepEqual(widenToCitedPosts(RANGE, entries), { ...RANGE, isMissingPost: false });
});

test("a receipt is widened to include the earlier and later posts that it cites, transitively", () => {
  const entries = historyWith({
    26: { announced: [hashOf(23)] },
    28: { replyTo: hashOf(26) },
    31: { announced: [hashOf(28)], meanwhile: [hashOf(32)] },
  });
  assert.deepEqual(widenToCitedPosts(RANGE, entries), { from: 23, to: 32, isMissingPost: false });
});

test("a receipt is not widened beyond 21 posts, or for a `meanwhile` post by the same author", () => {
  assert.equal(widenToCitedPosts(RANGE, historyWith({ 31: { replyTo: hashOf(11) } })).from, 11);
  for (const citation of [{ replyTo: hashOf(10) }, { meanwhile: [hashOf(33)] }])
    assert.deepEqual(widenToCitedPosts(RANGE, historyWith({ 31: citation })), { ...RANGE, isMissingPost: false });
});

test("widenToCitedPosts() reports a cited post that is missing from the history", () => {
  assert.equal(widenToCitedPosts(RANGE, historyWith({ 31: { announced: [hashOf(99)] } })).isMissingPost, true);
});

test("a receipt is not widened for the citations of posts outside it", () => {
  for (const citations of [{ 29: { replyTo: hashOf(20) } }, { 32: { replyTo: hashOf(20) } }])
    assert.deepEqual(widenToCitedPosts(RANGE, historyWith(citations)), { ...RANGE, isMissingPost: false });
});
