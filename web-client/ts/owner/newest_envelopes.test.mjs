// Tests the search for a topic's newest envelopes, where sequence ids are shared with other topics.

import assert from "node:assert/strict";
import { test } from "node:test";
import { findNewest, NEWEST_PAGE_MAX, NEWEST_QUERIES_MAX } from "./newest_envelopes.ts";

/** Builds a topic's envelopes. Each run is a pair of an envelope count and the gap between consecutive sequence ids. */
function topicOf(...runs) {
  let sequenceId = 0n;
  return runs.flatMap(([count, gap]) =>
    Array.from({ length: count }, () => ({ sequenceId: (sequenceId += BigInt(gap)) })),
  );
}

/**
 * Runs a search as if the stream had delivered the first `received` envelopes. Returns the number of envelopes found
 * and the number of queries made.
 */
async function search(topic, received = 128) {
  let queries = 0;
  const found = await findNewest(topic.slice(0, received), topic.at(-1).sequenceId, async (after) => {
    queries += 1;
    const later = topic.filter(({ sequenceId }) => sequenceId > after);
    return { envelopes: later.slice(0, NEWEST_PAGE_MAX), hasMore: later.length > NEWEST_PAGE_MAX };
  });
  assert.deepEqual(found, topic.slice(topic.length - found.length), "they are the last ones, without a gap");
  return { found: found.length, queries };
}

test("findNewest() makes no query if the whole topic has already been received", async () => {
  assert.deepEqual(await search(topicOf([100, 7])), { found: 100, queries: 0 });
});

test("findNewest() needs one query for evenly spaced sequence ids, whatever their number or spacing", async () => {
  assert.deepEqual(await search(topicOf([140, 1])), { found: 128, queries: 1 });
  for (const gap of [1, 1_000_000]) assert.deepEqual(await search(topicOf([5_000, gap])), { found: 96, queries: 1 });
});

test("findNewest() needs two queries for a topic that ends in a burst or has slowed down", async () => {
  assert.deepEqual(await search(topicOf([1_000, 500], [2_000, 1])), { found: 96, queries: 2 });
  assert.deepEqual(await search(topicOf([1_000, 1], [2_000, 20])), { found: 92, queries: 2 });
});

test("findNewest() returns a partial result after NEWEST_QUERIES_MAX queries", async () => {
  assert.deepEqual(await search(topicOf([1_000, 1], [2, 1e9])), { found: 1, queries: NEWEST_QUERIES_MAX });
});
