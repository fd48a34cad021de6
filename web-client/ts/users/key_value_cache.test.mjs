// Tests what the cache of stored values returns after a write.

import assert from "node:assert/strict";
import { test } from "node:test";
import { ValueCache } from "./key_value_cache.ts";

/** Returns a cache over a store with one value, which reports each write before it resolves. */
function cached(t, stored) {
  let listener;
  const write = async (key, value) => {
    stored = value;
    listener({ kind: "value", key });
    return value;
  };
  const get = t.mock.fn(async () => stored);
  const values = { get, updateFromKnown: (key, _, change) => write(key, change(stored)) };
  return { cache: new ValueCache({ values, listen: (added) => (listener = added) }), write, reads: get.mock };
}

test("a value stays cached until that key is written", async (t) => {
  const { cache, write } = cached(t, 1);
  await cache.get("key");
  await write("other", 2);
  assert.equal(await cache.get("key"), 1);
  await write("key", 3);
  assert.equal(await cache.get("key"), 3);
});

test("storeMax() keeps the larger number, which is then returned without another read", async (t) => {
  const { cache, reads } = cached(t, 1);
  await cache.storeMax("key", 5);
  await cache.storeMax("key", 3);
  assert.deepEqual([await cache.get("key"), reads.callCount()], [5, 1]);
});
