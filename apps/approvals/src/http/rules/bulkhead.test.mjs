// Calls that wait must not use up the memory of the object.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Bulkhead } from "./bulkhead.ts";

test("a bulkhead refuses what does not fit, and gets back what a failed call held", async () => {
  const bulkhead = new Bulkhead(3, "full");
  const first = Promise.withResolvers();
  const held = bulkhead.run(2, () => first.promise);
  await assert.rejects(bulkhead.run(2, assert.fail), { code: "resource-exhausted", retryable: true });
  first.reject(new Error("failed"));
  await assert.rejects(held);
  assert.equal(await bulkhead.run(3, async () => "done"), "done");
});
