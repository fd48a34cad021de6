// Tests how many replies one party can make an `AgentObject` send.

import assert from "node:assert/strict";
import { test } from "node:test";
import { addUsage, REPLY_BYTES, exhaustedBudget } from "./reply_budget.ts";

const DAY_MS = 86_400_000;

test("a party's daily reply budget shrinks to a small reserve once the shared budget is exhausted", () => {
  let all;
  const flood = () => {
    let own;
    while (exhaustedBudget(own, all, 0) === undefined)
      [own, all] = [own, all].map((usage) => addUsage(usage, 1_000, 0));
    return own;
  };
  const usages = Array.from({ length: 10 }, flood);
  assert.deepEqual([exhaustedBudget(usages[0], all, 0), exhaustedBudget(usages[9], all, 0)], ["party", "all"]);
  assert.ok(usages[9].bytes >= REPLY_BYTES.reserve && usages[9].bytes < 2 * REPLY_BYTES.reserve);
  assert.ok(all.bytes < REPLY_BYTES.all + 4 * REPLY_BYTES.reserve);
  assert.equal(exhaustedBudget(usages[0], all, DAY_MS), undefined);
});
