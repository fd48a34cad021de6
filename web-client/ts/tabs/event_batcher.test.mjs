// The events of one step travel in one message, and no message overtakes them.

import assert from "node:assert/strict";
import { test } from "node:test";
import { EventBatcher } from "./event_batcher.ts";

const events = (number, ...list) => ({ kind: "events", epoch: "e", number, events: list });

/** Returns what leaves for these messages of one step. */
async function sentFor(messages) {
  const sent = [];
  const batcher = new EventBatcher((message) => sent.push(message));
  for (const message of messages) batcher.send(message);
  await new Promise(setImmediate);
  return sent;
}

test("a watch's events are joined, and no response overtakes them", async () => {
  const response = { kind: "response", epoch: "e", number: 3, result: "" };
  const sent = await sentFor([events(1, "a"), events(2, "a"), events(1, "b"), response, events(1, "c")]);
  assert.deepEqual(sent, [events(1, "a", "b"), events(2, "a"), response, events(1, "c")]);
});

test("a burst is split into messages of a bounded size", async () => {
  const sent = await sentFor(Array.from({ length: 150 }, (_, at) => events(1, at)));
  const sizes = sent.map((message) => message.events.length);
  assert.deepEqual(sizes, [64, 64, 22]);
});
