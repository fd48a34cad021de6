// Tests which subscriptions one call adds and removes. Each letter is a topic.

import assert from "node:assert/strict";
import { test } from "node:test";
import { RecipientState } from "./recipient_state.ts";
import { SubscriptionDiff } from "./subscription_diff.ts";

/**
 * Returns the next batch of subscription changes for a recipient that was registered in round (subscription generation)
 * 1 and is now in round 2. Every topic except `z` is within the update's scope.
 */
function batchOf(listed, stored, row, capacity = Infinity) {
  const diff = new SubscriptionDiff({
    listed: listed.split("").map((topic) => [topic, undefined]),
    covers: (topic) => topic !== "z",
    stored: new Map(Object.entries(stored)),
  });
  const batch = diff.nextBatch(new RecipientState({ firstRound: 1, round: 2, unsure: [], ...row }), capacity);
  return { ...batch, adds: batch.adds.map(([topic]) => topic).join(""), removes: batch.removes.join("") };
}

test("topics from earlier rounds are resent, and count as new only if they predate the registration", () => {
  const { adds, growth } = batchOf("abc", { a: 2, b: 1, c: 0 }, { count: 2 });
  assert.deepEqual([adds, growth], ["bc", 1]);
});

test("changes from an unanswered call are resent only for topics within the update's scope", () => {
  const { adds, removes, growth } = batchOf("a", { a: 2 }, { count: 1, unsure: ["a", "b", "z"] });
  assert.deepEqual([adds, removes, growth], ["a", "b", 0]);
});

test("out-of-scope subscriptions count towards capacity, and the last listed topics are dropped first", () => {
  const { adds, removes, overCapacity } = batchOf("abc", { c: 2 }, { count: 9 }, 10);
  assert.deepEqual([adds, removes, overCapacity], ["ab", "c", 1]);
});

test("the capacity estimate for a rejected batch is lowered, even if the batch adds no new topics", () => {
  assert.equal(batchOf("abcdef", { a: 2, b: 2 }, { count: 2 }).smallerCapacity, 4);
  assert.equal(batchOf("ab", { a: 1, b: 1 }, { count: 2 }).smallerCapacity, 1);
});
