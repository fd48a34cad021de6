import assert from "node:assert/strict";
import { test } from "node:test";
import { RetirementSendGate } from "./retirement_send_gate.ts";

test("the gate rejects sends until every retirement has ended", async () => {
  const gate = new RetirementSendGate();
  const ends = [Promise.withResolvers(), Promise.withResolvers()];
  const retirements = ends.map(({ promise }) => gate.closeUntil(promise));
  for (const [index, { resolve }] of ends.entries()) {
    assert.throws(() => gate.check(), { code: "certification-unavailable" });
    resolve();
    await retirements[index];
  }
  gate.check();
});
