import assert from "node:assert/strict";
import { test } from "node:test";
import { AttemptQueue } from "./attempt_queue.ts";

test("orders beyond the limit wait, and new ones go before retries", () => {
  const queue = new AttemptQueue(2);
  const started = [queue.add("a", "new"), queue.add("b", "retry"), queue.add("c", "retry"), queue.add("d", "new")];
  assert.deepEqual(started, [true, true, false, false]);
  assert.ok(["a", "b", "c", "d"].every((id) => queue.has(id)));
  assert.deepEqual([queue.finish("b"), queue.add("e", "new")], ["d", false]);
  assert.deepEqual([queue.finish("a"), queue.finish("d"), queue.finish("e")], ["e", "c", undefined]);
  assert.deepEqual([queue.has("e"), queue.add("f", "new"), queue.add("g", "new")], [false, true, false]);
});
