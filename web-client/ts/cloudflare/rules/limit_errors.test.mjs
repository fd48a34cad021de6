// Tests which limits an `AgentObject` reports, and how often.

import assert from "node:assert/strict";
import { test } from "node:test";
import { LimitErrorDeduplicator } from "./limit_errors.ts";

test("each limit is reported once, and a flood of invitations cannot suppress a storage error", () => {
  const reports = new LimitErrorDeduplicator(true);
  const codeOf = (event) => reports.errorToReport({ ...event }, 0)?.code;
  const address = "agent:ann";
  for (const [event, ended] of [
    [{ kind: "limit", category: "storage", retryAt: 60_000 }, { retryAt: 100 }],
    [{ kind: "quota", address, usedUpBy: address }, { usedUpBy: null }],
    [{ kind: "member-full", address, member: address, isFull: true }, { isFull: false }],
    [{ kind: "invitation", address, from: address, isWaiting: true }, { isWaiting: false }],
  ])
    assert.deepEqual([{ ...event, ...ended }, event, event].map(codeOf), [undefined, "resource-exhausted", undefined]);
  const flood = Array.from({ length: 200 }, (_, from) => ({ kind: "invitation", address, from, isWaiting: true }));
  assert.equal(flood.map(codeOf).at(-1), undefined);
  assert.equal(codeOf({ kind: "storage", pressure: "full" }), "quota-exceeded");
});

test("an invitation that is waiting for the app's decision is not reported as a limit error", () => {
  const invitation = { kind: "invitation", address: "agent:ann", from: "agent:ann", isWaiting: true };
  assert.equal(new LimitErrorDeduplicator(false).errorToReport(invitation, 0), undefined);
});

test("a store that still has space is not reported as full", () => {
  assert.equal(new LimitErrorDeduplicator(true).errorToReport({ kind: "storage", pressure: "none" }, 0), undefined);
});
