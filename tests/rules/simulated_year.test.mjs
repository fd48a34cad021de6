// Runs the year-long app simulation with a few seeds (decision 0005). `agents/simulated_year.test.mjs` runs the
// remaining seeds.

import assert from "node:assert/strict";
import { test } from "node:test";
import { LIMITS } from "../../web-client/ts/rules/view_limits.ts";
import { SMALL_LIMITS } from "../support/year/limits.mjs";
import { MISTAKES, sourceWithMistake } from "../support/year/mistakes.mjs";
import { simulateYears, QUICK_YEARS } from "../support/year/run.mjs";

test("a few simulated years of app usage violate no invariant", async ({ signal }) => {
  const { replies } = await simulateYears(1, QUICK_YEARS, { signal });
  assert.ok(replies > 20 * QUICK_YEARS, `only ${replies} replies`);
});

test("the simulation uses a smaller value than production for every view limit", () => {
  for (const [name, limit] of Object.entries(LIMITS)) assert.ok(SMALL_LIMITS[name] < limit, name);
});

// Only the slower `agents` test layer runs the simulation with these planted bugs. This test gives an earlier warning
// when a source change prevents one of them from being applied.
test("every planted bug can still be applied to the current source code", () => {
  for (const name of Object.keys(MISTAKES)) assert.doesNotThrow(() => sourceWithMistake(name));
});
