// Tests that one party's jobs run in order, and that its repeated jobs are coalesced instead of queuing up ahead of
// everyone else's.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { KeyedQueue } from "./keyed_queue.ts";

test("runCoalesced() merges all calls made while a job is running into one additional run", async () => {
  const queues = new KeyedQueue();
  const begun = Promise.withResolvers();
  const mayEnd = Promise.withResolvers();
  let runs = 0;
  const job = () => ((runs += 1), begun.resolve(), mayEnd.promise);
  const first = queues.runCoalesced("ann", job);
  await begun.promise;
  const later = Array.from({ length: 100 }, () => queues.runCoalesced("ann", job));
  mayEnd.resolve();
  await Promise.all([first, ...later]);
  assert.equal(runs, 2);
});

test("run() queues a job behind the running one, even after an earlier job has finished", async () => {
  const queues = new KeyedQueue();
  const mayEnd = Promise.withResolvers();
  const finished = [];
  void queues.run("ann", async () => finished.push("first"));
  void queues.run("ann", () => mayEnd.promise.then(() => finished.push("second")));
  await setImmediate();
  const third = queues.run("ann", async () => finished.push("third"));
  await setImmediate();
  mayEnd.resolve();
  await third;
  assert.deepEqual(finished, ["first", "second", "third"]);
});
