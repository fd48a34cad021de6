import assert from "node:assert/strict";
import { test } from "node:test";
import { ConclaveError } from "../rules/errors.ts";
import { EndpointEndReason } from "./call_errors.ts";
import { CallQueue } from "./call_queue.ts";

test("while storage is full, the calls of a loop over deliveries wait, and other calls fail", async () => {
  const queue = new CallQueue();
  queue.end(new EndpointEndReason(new ConclaveError("quota-exceeded", "full"), true));
  const calls = [["checkAuthor"], ["acknowledge"], ["peek", 0, true], ["peek", 0, false], ["history"]];
  const results = calls.map(([operation, ...args]) => queue.call(operation, args).catch(({ code }) => code));
  queue.connect({ call: async () => "answered" });
  assert.deepEqual(await Promise.all(results), [
    "answered",
    "answered",
    "answered",
    "quota-exceeded",
    "quota-exceeded",
  ]);
});
