// Tests which posts the starter includes in a receipt.

import assert from "node:assert/strict";
import { test } from "node:test";
import { widenToCitedPosts } from "../../apps/cli/init/templates/chat/worker/receipt_range.ts";

const hashOf = (position) => `pit_${String(position).padStart(43, "0")}`;

/** Returns 40 posts by alternating authors. `citations` gives a post's other context fields, by position. */
function historyWith(citations) {
  return Array.from({ length: 40 }, (_, position) => {
    const context = { at: 0, after: position > 0 ? hashOf(position - 1) : null, ...citations[position] };
    return { position, hash: hashOf(position), author: position % 2 ? "user" : "assistant", context };
  });
}

const RANGE = { from: 30, to: 31 };

test("a receipt leaves out the request that its proposal answers", () => {
  const entries = historyWith({ 30: { replyTo: hashOf(29) }, 31: { replyTo: hashOf(30) } });
  assert.deepEqual(widenToCitedPosts(RANGE, entries), { ...RANGE, isMissingPost: false });
});

test("a receipt includes the earlier and later posts that its posts cite, and the ones that those cite", () => {
  const entries = historyWith({
    26: { announced: [hashOf(23)] },
    28: { replyTo: hashOf(26) },
    31: { announced: [hashOf(28)], meanwhile: [hashOf(32)] },
  });
  assert.deepEqual(widenToCitedPosts(RANGE, entries), { from: 23, to: 32, isMissingPost: false });
});

test("a receipt does not grow beyond 21 posts, or for a post that its own author lists", () => {
  assert.equal(widenToCitedPosts(RANGE, historyWith({ 31: { replyTo: hashOf(11) } })).from, 11);
  for (const citation of [{ replyTo: hashOf(10) }, { meanwhile: [hashOf(33)] }])
    assert.deepEqual(widenToCitedPosts(RANGE, historyWith({ 31: citation })), { ...RANGE, isMissingPost: false });
});

test("a listed post that is not in the history is reported as missing", () => {
  assert.equal(widenToCitedPosts(RANGE, historyWith({ 31: { announced: [hashOf(99)] } })).isMissingPost, true);
});
