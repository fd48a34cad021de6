import assert from "node:assert/strict";
import { test } from "node:test";
import { RetirementSendGate } from "./retirement_send_gate.ts";

/**
 * Calls `method` on the gate with a pending promise, and returns a function that resolves the promise and waits for the
 * call to finish.
 */
function begin(gate, method) {
  const { promise, resolve } = Promise.withResolvers();
  const ended = gate[method](promise);
  return () => Promise.all([resolve(), ended]);
}

test("a send in preparation delays closing the retirement gate, but cannot reopen a closed gate", async () => {
  const gate = new RetirementSendGate();
  const endUpload = begin(gate, "delayClosingUntil");
  const failRetirement = begin(gate, "closeUntil");
  gate.check();
  await endUpload();
  begin(gate, "delayClosingUntil");
  assert.throws(() => gate.check(), { code: "certification-unavailable" });

  await failRetirement();
  gate.check();
  begin(gate, "closeUntil");
  assert.ok(gate.isWaitingForTab, "the next retirement waits for the late send");
});
