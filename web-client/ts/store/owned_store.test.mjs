// Tests what happens to calls and listeners while the store is being verified, and if that fails.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as settle } from "node:timers/promises";
import { OwnedStore } from "./owned_store.ts";

/** Returns a store that is being verified. Its early reads resolve with the result of `read`. */
function verifying(read = () => "early") {
  const opening = Promise.withResolvers();
  const closed = Promise.withResolvers();
  const cancelled = new AbortController();
  const calls = [];
  const watchers = new Set();
  const engine = {
    closed: closed.promise,
    async call(operation) {
      calls.push(operation);
      return "engine";
    },
    watch(watcher) {
      watcher([{ kind: "begin" }, { kind: "connection" }]);
      watchers.add(watcher);
      return () => watchers.delete(watcher);
    },
  };
  const store = new OwnedStore({}, opening.promise, cancelled.signal, { read: async (call) => read(call) });
  const open = () => {
    opening.resolve(engine);
    return store.opened;
  };
  return { store, calls, watchers, cancelled, open, fail: opening.reject, end: closed.resolve };
}

test("calls that wait for the engine reach it in order, and before any later call", async () => {
  const { store, calls, open } = verifying();
  const later = store.opened.then(() => store.call("forget", []));
  const waiting = [store.call("send", []), store.call("writeValue", [])];
  await open();
  await Promise.all([...waiting, later]);
  assert.deepEqual(calls, ["send", "writeValue", "forget"]);
});

test("a value is read early until the engine runs, even if it is missing", async () => {
  const { store, open } = verifying(() => null);
  assert.equal(await store.call("readValue", ["key"]), null);
  await open();
  assert.equal(await store.call("readValue", ["key"]), "engine");
});

test("only a view reads a history before it has been verified", async () => {
  const { store, open } = verifying();
  const verified = store.call("history", []);
  assert.equal(await store.unverified.call("history", []), "early");
  await open();
  assert.equal(await verified, "engine");
});

test("an early read that cannot be served waits for the engine", async () => {
  const { store, open } = verifying(() => undefined);
  const reading = store.unverified.call("history", []);
  await settle();
  await open();
  assert.equal(await reading, "engine");
});

test("a listener receives the current state once the engine runs, until it unsubscribes", async () => {
  const { store, watchers, open } = verifying();
  const kinds = [];
  const stop = store.listen(({ kind }) => kinds.push(kind));
  await open();
  stop();
  assert.deepEqual([kinds, watchers.size], [["connection"], 0]);
});

test("a listener that unsubscribes before the engine runs is never added", async () => {
  const { store, watchers, open } = verifying();
  store.listen(assert.fail)();
  await open();
  assert.equal(watchers.size, 0);
});

test("a failure to verify rejects waiting and later calls, and closes the store", async () => {
  const { store, fail } = verifying();
  const failure = new Error("corrupt");
  const waiting = store.call("send", []);
  fail(failure);
  await assert.rejects(waiting, failure);
  await assert.rejects(store.call("send", []), failure);
  assert.deepEqual([await store.closed, store.ended.aborted], [failure, true]);
});

test("a store whose opening was cancelled closes without a failure", async () => {
  const { store, cancelled, fail } = verifying();
  cancelled.abort();
  fail(new Error("cancelled"));
  assert.equal(await store.closed, undefined);
});

test("the store closes with the error that ends its engine", async () => {
  const { store, open, end } = verifying();
  const failure = new Error("no room");
  await open();
  assert.equal(store.ended.aborted, false);
  end(failure);
  assert.deepEqual([await store.closed, store.ended.aborted], [failure, true]);
});
