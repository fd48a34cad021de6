// Tests that the events of one engine step and the resulting changes to views are batched into one message, that no
// other message overtakes them, and that a tab detects a lost message.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as settle } from "node:timers/promises";
import { EventBatcher } from "./event_batcher.ts";
import { RpcClient } from "./rpc_client.ts";
import { RpcServer } from "./rpc_server.ts";

const events = (offset, ...list) => ({ kind: "events", epoch: "e", offset, events: list });
const RESPONSE = { kind: "response", epoch: "e", number: 3, result: "" };

/** Passes `messages` to a batcher synchronously. `sent` lists what it sends. */
async function batch(messages, whenViewsAreCurrent = () => undefined) {
  const sent = [];
  const batcher = new EventBatcher((message) => sent.push(message), whenViewsAreCurrent);
  for (const message of messages) batcher.send(message);
  await settle();
  return { batcher, sent };
}

test("EventBatcher batches the reports of all watches and flushes them before sending a response", async () => {
  const { sent } = await batch([events(0, [1, "a"]), events(1, [2, "b"]), RESPONSE, events(2, [1, "c"])]);
  assert.deepEqual(sent, [events(0, [1, "a"], [2, "b"]), RESPONSE, events(2, [1, "c"])]);
});

test("EventBatcher splits a burst of events into messages of at most 64 events", async () => {
  const { sent } = await batch(Array.from({ length: 150 }, (_, at) => events(at, at)));
  const sizes = sent.map((message) => message.events.length);
  assert.deepEqual(sizes, [64, 64, 22]);
});

test("events wait for the views to catch up, and share a message with their changes", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const views = Promise.withResolvers();
  const { batcher, sent } = await batch([events(0, "event")], () => views.promise);
  batcher.send(events(1, "change"));
  views.resolve();
  await settle();
  assert.deepEqual(sent, [events(0, "event", "change")]);
});

test("events wait only one timer tick for a view that is reading the store or the network", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const { sent } = await batch([events(0, "event")], () => new Promise(() => undefined));
  t.mock.timers.tick(1);
  assert.deepEqual(sent, [events(0, "event")]);
});

test("a response does not wait for the views", async () => {
  const { sent } = await batch([events(0, "event"), RESPONSE], () => new Promise(() => undefined));
  assert.deepEqual(sent, [events(0, "event"), RESPONSE]);
});

test("a lost message restarts every watch from the current state, with its current arguments", async () => {
  const running = new Map();
  const watch = (report, [name, step]) => {
    running.set(report, name);
    report(`state at ${step}`);
    return () => running.delete(report);
  };
  const isLost = (message) => message.events.some(([, report]) => report === "lost");
  const batcher = new EventBatcher(
    (message) => isLost(message) || rpc.receive(message),
    () => undefined,
  );
  const server = new RpcServer({ watch, watchView: watch }, "e");
  const rpc = new RpcClient("e", server.accept((message) => batcher.send(message)).receive);
  const received = { watch: [], watchView: [] };
  let step = "start";
  for (const [operation, reports] of Object.entries(received))
    rpc.watch({ operation, getArguments: () => [operation, step], onReport: (report) => reports.push(report) });
  for (const [name, report] of [
    ["watch", "a"],
    ["watchView", "lost"],
    ["watch", "b"],
    ["watchView", "c"],
  ]) {
    step = report;
    [...running].find(([, operation]) => operation === name)[0](report);
    await settle();
  }
  assert.deepEqual(received, {
    watch: ["state at start", "a", "state at b"],
    watchView: ["state at start", "state at b", "c"],
  });
  assert.equal(running.size, 2);
});
