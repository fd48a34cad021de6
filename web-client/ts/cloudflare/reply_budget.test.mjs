// Tests how reply usage is persisted. rules/reply_budget.test.mjs tests the arithmetic.

import assert from "node:assert/strict";
import { test } from "node:test";
import { ReplyBudget } from "./reply_budget.ts";
import { REPLY_BYTES } from "./rules/reply_budget.ts";

test("a party within its own reply budget is throttled once the shared budget is exhausted", (t) => {
  t.mock.timers.enable({ apis: ["Date"] });
  const rows = new Map();
  const budget = new ReplyBudget({ kv: { get: (key) => rows.get(key), put: (key, value) => rows.set(key, value) } });
  // A reply is charged three times its size, so each party uses just over `reserve`.
  const reply = [{ type: "text", text: "x".repeat(REPLY_BYTES.reserve / 3) }];
  budget.charge("user:first", reply);
  assert.equal(budget.holdReason("user:first"), undefined);

  for (let party = 0; party < REPLY_BYTES.all / REPLY_BYTES.reserve; party++) budget.charge(`user:${party}`, reply);
  assert.match(budget.holdReason("user:first"), /the shared reply budget/);
  assert.equal(budget.holdReason("user:newcomer"), undefined);
});
