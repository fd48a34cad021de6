// Tests that one party's repeated jobs are coalesced instead of queuing up ahead of everyone else's.

import assert from "node:assert/strict";
import { test } from "node:test";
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
