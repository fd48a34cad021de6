// Tests the estimate that `conclave operate reshard` shows before it asks for confirmation.

import assert from "node:assert/strict";
import { test } from "node:test";
import { estimateReshardCost } from "../../apps/cli/operate/reshard_cost.mjs";

test("the reshard estimate for 24 million archived envelopes is $130, as in the capacity guide", () => {
  assert.deepEqual(estimateReshardCost(24e6 * 150), { millionRows: 130, dollars: 130 });
});

test("the reshard estimate rounds up to a million rows, as Cloudflare's billing does", () => {
  assert.deepEqual(estimateReshardCost(100_000), { millionRows: 1, dollars: 1 });
});
