// Tests that events keep the loaded posts up to date, and that the store is read only if an event may have been missed.

import assert from "node:assert/strict";
import { test } from "node:test";
import { PageCache } from "./page_cache.ts";

/**
 * Returns a cache loaded with the six posts of a four-member group. `signers` reads it again, and returns each post's
 * signer count as one digit.
 */
async function loaded(t) {
  const stored = Array.from({ length: 6 }, (_, position) => ({ position, signers: 3 }));
  const history = t.mock.fn(async (_, after, limit) => ({
    entries: stored.slice(after, after + limit),
    total: stored.length,
  }));
  const cache = new PageCache("group:a,b,c,d", 50);
  const signers = async () =>
    (await cache.read({ history, historyTail: history }, "stay", 0)).entries.map((entry) => entry.signers).join("");
  await signers();
  history.mock.resetCalls();
  const store = (position, count) => (stored[position] = { position, signers: count });
  return { cache, store, signers, reads: history.mock };
}

test("a new post or a late signature updates the cache without reading the store", async (t) => {
  const { cache, store, signers, reads } = await loaded(t);
  cache.update(store(6, 3));
  cache.update(store(4, 4));
  assert.deepEqual([await signers(), reads.callCount()], ["3333433", 0]);
});

test("the cache reloads missed posts and signatures after a gap in events, even if one read fails", async (t) => {
  const { cache, store, signers, reads } = await loaded(t);
  store(2, 4);
  store(6, 3);
  cache.update(store(7, 4));
  reads.mockImplementationOnce(() => Promise.reject(new Error("no room")));
  await assert.rejects(signers(), /no room/);
  assert.equal(await signers(), "33433334");
});

test("readEarlier() loads growing batches up to a limit and drops them when the window jumps away", async () => {
  const stored = Array.from({ length: 100 }, (_, position) => ({ position, content: [] }));
  const history = async (_, after, limit) => ({ entries: stored.slice(after, after + limit), total: stored.length });
  const source = { history, historyTail: history };
  const cache = new PageCache("agent:bob", 10, 20);
  await cache.read(source, "stay", stored.length);
  for (const start of [82, 74, 70]) {
    assert.ok(cache.canReadEarlier);
    await cache.readEarlier(source);
    await cache.read(source, "stay", 0);
    assert.deepEqual(cache.earlierPosts, stored.slice(start, 90));
  }
  assert.ok(!cache.canReadEarlier);
  await cache.read(source, "older", 0);
  assert.deepEqual(cache.earlierPosts, stored.slice(70, 80));
  await cache.readEarlier(source);
  assert.deepEqual(cache.earlierPosts, stored.slice(60, 80));
  await cache.read(source, "newest", 0);
  assert.deepEqual(cache.earlierPosts, []);
});

test("readEarlier() stops early when it reaches long posts, even after many short ones", async () => {
  const stored = Array.from({ length: 600 }, (_, position) => ({
    position,
    content: [{ type: "text", text: "a".repeat(position < 334 ? 30_000 : 1) }],
  }));
  const history = async (_, after, limit) => ({ entries: stored.slice(after, after + limit), total: stored.length });
  const source = { history, historyTail: history };
  const cache = new PageCache("agent:bob", 10, 512);
  await cache.read(source, "stay", stored.length);
  while (cache.canReadEarlier) await cache.readEarlier(source);
  assert.equal(cache.earlierPosts.length, 256 + 64);
});
