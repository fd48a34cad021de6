// Tests that callers share a cached read until it is invalidated, is evicted or fails.

import assert from "node:assert/strict";
import { test } from "node:test";
import { PromiseCache } from "./promise_cache.ts";

test("PromiseCache reloads a key only after it is invalidated or evicted", async () => {
  const cache = new PromiseCache(2);
  const reads = [];
  const get = (...keys) => Promise.all(keys.map((key) => cache.get(key, async () => reads.push(key))));
  await get("a", "a", "b", "a");
  cache.invalidate((key) => key === "b");
  await get("a", "b", "c", "b", "a");
  assert.deepEqual(reads, ["a", "b", "b", "c", "a"]);
});

test("PromiseCache does not cache a failed read", async () => {
  const cache = new PromiseCache(2);
  await assert.rejects(cache.get("a", () => Promise.reject(new Error("no answer"))));
  assert.equal(await cache.get("a", async () => "answer"), "answer");
});
