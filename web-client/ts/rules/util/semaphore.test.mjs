// Tests that cancelling a task cannot exceed a semaphore's limit.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Semaphore } from "./semaphore.ts";

test("a task that is cancelled while it waits for a permit never runs", async (t) => {
  const semaphore = new Semaphore(0);
  const controller = new AbortController();
  const task = t.mock.fn();
  const waiting = semaphore.run(controller.signal, task);
  controller.abort();
  await assert.rejects(waiting, { name: "AbortError" });
  assert.equal(task.mock.callCount(), 0);
});
