// Tests what a slow reader receives from `Broadcast`, and therefore from `Endpoint.events`.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Broadcast } from "./broadcast.ts";

const numbers = (from, to) => Array.from({ length: to - from }, (_, at) => from + at);

function readAfter(count) {
  const broadcast = new Broadcast("gap");
  const reader = broadcast.subscribe([], undefined);
  for (const number of numbers(0, count)) broadcast.publish(number);
  broadcast.end();
  return Array.fromAsync(reader);
}

test("a reader that lags by 1,024 values receives all of them", async () => {
  assert.deepEqual(await readAfter(1024), numbers(0, 1024));
});

test("a reader that lags by more than 1,024 values receives one gap marker, then the newest values", async () => {
  assert.deepEqual(await readAfter(1025), ["gap", ...numbers(2, 1025)]);
  assert.deepEqual(await readAfter(5000), ["gap", ...numbers(3977, 5000)]);
});
