import assert from "node:assert/strict";
import { test } from "node:test";
import { SignOutSendGate } from "./sign_out_send_gate.ts";

/**
 * Calls `method` on the gate with a pending promise, and returns a function that resolves the promise and waits for the
 * call to finish.
 */
function begin(gate, method) {
  const { promise, resolve } = Promise.withResolvers();
  const ended = gate[method](promise);
  return () => Promise.all([resolve(), ended]);
}

test("a send in preparation delays closing the sign-out gate, but cannot reopen a closed gate", async () => {
  const gate = new SignOutSendGate();
  const endUpload = begin(gate, "delayClosingUntil");
  const failSignOut = begin(gate, "closeUntil");
  gate.check();
  await endUpload();
  begin(gate, "delayClosingUntil");
  assert.throws(() => gate.check(), { code: "certification-unavailable" });

  await failSignOut();
  gate.check();
  begin(gate, "closeUntil");
  assert.ok(gate.isWaitingForTab, "the next sign-out waits for the late send");
});
