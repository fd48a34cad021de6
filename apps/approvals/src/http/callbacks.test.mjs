// The queue of an agent's callbacks, on a storage in memory.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Callbacks } from "./callbacks.ts";
import { MemoryObjectStorage } from "../../../../tests/support/year/object_storage.mjs";

const TARGET = { url: "https://shop.example/callback", secret: `whsec_${Buffer.alloc(32).toString("base64")}` };

test("a receiver that repeats a lost request during its callback is called back for the new one too", async (t) => {
  const ids = [];
  const storage = new MemoryObjectStorage();
  const callbacks = new Callbacks(storage, { approvalCallback: () => TARGET, onError: assert.ifError });
  let answered;
  t.mock.method(globalThis, "fetch", async (_, { headers }) => {
    if (ids.push(headers["webhook-id"]) === 1) callbacks.expect("refund", "second", "state");
    setImmediate(answered.resolve);
    return new Response();
  });
  const end = async () => {
    answered = Promise.withResolvers();
    callbacks.ended("refund");
    assert.notEqual(callbacks.dueAt, Infinity, "no callback is due");
    await answered.promise;
  };

  callbacks.expect("refund", "first", "state");
  await end();
  await end();
  assert.deepEqual([ids, callbacks.dueAt], [["first", "second"], Infinity]);
});
