// Tests that a signal that has already aborted, and so fires no further event, still cancels the work.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { abortable, linkedController, whenAborted } from "./abort.ts";

const ABORTED = AbortSignal.abort(new Error("cancelled"));

test("abortable() rejects if the signal has already aborted", async () => {
  await assert.rejects(abortable(setImmediate(), ABORTED), /cancelled/);
});

test("whenAborted() resolves if the signal has already aborted", async () => {
  assert.equal(await Promise.race([whenAborted(ABORTED), setImmediate()]), ABORTED.reason);
});

test("linkedController() starts out aborted if one of its signals has already aborted", () => {
  assert.equal(linkedController(undefined, ABORTED).signal.reason, ABORTED.reason);
});
