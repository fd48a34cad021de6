// Tests which conversations an `AgentObject` loads during a sweep, its periodic check for unread envelopes.

import assert from "node:assert/strict";
import { test } from "node:test";
import { ALWAYS_LOAD, sequenceIdToReadTo } from "./missed_message_sweep.ts";

test("a sweep detects unread envelopes by sequence id, or by timestamp after a backend restore", () => {
  const newest = { sequenceId: 9_007_199_254_740_993n, storedMs: 500 };
  const unread = (readTo, readMs, isUnfinished, envelope) =>
    sequenceIdToReadTo({ readTo, readMs, isUnfinished, isRead: true }, envelope);
  assert.equal(unread("9007199254740992", 900, false, newest), newest.sequenceId);
  assert.equal(unread("9007199254740993", 100, true, newest), undefined);
  assert.equal(unread("7", 100, true, undefined), undefined);
  assert.equal(unread(null, 100, false, newest), ALWAYS_LOAD);
  assert.equal(unread(null, 900, false, newest), undefined);
  assert.equal(unread(null, 900, true, undefined), ALWAYS_LOAD);
});

test("a sweep skips a conversation whose topic the agent does not read", () => {
  for (const readTo of [null, "7"])
    assert.equal(
      sequenceIdToReadTo({ readTo, readMs: 0, isUnfinished: true, isRead: false }, { sequenceId: 8n, storedMs: 500 }),
      undefined,
    );
});
