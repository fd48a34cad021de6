// Tests what the cache of stored values returns after a write.

import assert from "node:assert/strict";
import { test } from "node:test";
import { ValueCache } from "./key_value_cache.ts";
import { attachInternals } from "../endpoint/internals.ts";

test("ValueCache returns the updated value after its own write, even without a change event", async () => {
  let stored = 1;
  const values = { get: async () => stored, update: async (_, change) => (stored = change(stored)) };
  const endpoint = { values, closed: new Promise(() => undefined) };
  attachInternals(endpoint, { events: { listen: () => undefined } });
  const cache = new ValueCache(endpoint);
  assert.equal(await cache.get("key"), 1);
  await cache.update("key", (value) => value + 1);
  assert.equal(await cache.get("key"), 2);
});
