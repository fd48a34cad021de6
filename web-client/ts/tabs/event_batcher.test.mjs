// Tests that the events of one engine step are batched into one message, that no other message overtakes them, and that
// a tab detects a lost message.

import assert from "node:assert/strict";
import { test } from "node:test";
import { EventBatcher } from "./event_batcher.ts";
import { RpcClient } from "./rpc_client.ts";
import { RpcServer } from "./rpc_server.ts";

const events = (number, ...list) => ({ kind: "events", epoch: "e", number, events: list });

/** Passes `messages` to a batcher synchronously, and returns what it sends. */
async function sentFor(messages) {
  const sent = [];
  const batcher = new EventBatcher((message) => sent.push(message));
  for (const message of messages) batcher.send(message);
  await new Promise(setImmediate);
  return sent;
}

test("EventBatcher batches events per watch and flushes them before sending a response", async () => {
  const response = { kind: "response", epoch: "e", number: 3, result: "" };
  const sent = await sentFor([events(1, "a"), events(2, "a"), events(1, "b"), response, events(1, "c")]);
  assert.deepEqual(sent, [events(1, "a", "b"), events(2, "a"), response, events(1, "c")]);
});

test("EventBatcher splits a burst of events into messages of at most 64 events", async () => {
  const sent = await sentFor(Array.from({ length: 150 }, (_, at) => events(1, at)));
  const sizes = sent.map((message) => message.events.length);
  assert.deepEqual(sizes, [64, 64, 22]);
});

test("a watch restarts from the current state when it detects a lost message", async () => {
  const watchers = new Set();
  const owner = {
    watch(watcher) {
      watchers.add(watcher);
      watcher(["state"]);
      return () => watchers.delete(watcher);
    },
  };
  const batcher = new EventBatcher((message) => message.events.includes("lost") || rpc.receive(message));
  const rpc = new RpcClient("e", new RpcServer(owner, "e").accept((message) => batcher.send(message)).receive);
  const received = [];
  const stop = rpc.watch((list) => received.push(...list));
  for (const step of [["a", "b"], ["c"], ["lost"], ["d"], ["e"]]) {
    for (const event of step) for (const watcher of watchers) watcher([event]);
    await new Promise(setImmediate);
  }
  assert.deepEqual(received, ["state", "a", "b", "c", "state", "e"]);
  stop();
  await new Promise(setImmediate);
  assert.equal(watchers.size, 0);
});
