// A few seeds of the simulated year (decision 0005). `agents/simulated_year.test.mjs` has the others.

import assert from "node:assert/strict";
import { test } from "node:test";
import { LIMITS } from "../../web-client/ts/rules/view_limits.ts";
import { SMALL_LIMITS } from "../support/year/limits.mjs";
import { MISTAKES, sourceWithMistake } from "../support/year/mistakes.mjs";
import { simulateYears, QUICK_YEARS } from "../support/year/run.mjs";

test("an app keeps its promises through a few simulated years", async ({ signal }) => {
  const { replies } = await simulateYears(1, QUICK_YEARS, { signal });
  assert.ok(replies > 20 * QUICK_YEARS, `only ${replies} replies`);
});

test("the year shrinks every limit of an endpoint", () => {
  for (const [name, limit] of Object.entries(LIMITS)) assert.ok(SMALL_LIMITS[name] < limit, name);
});

// Only the layer `agents` searches for them, so this tells sooner that a change has removed one.
test("every planted mistake still fits the source", () => {
  for (const name of Object.keys(MISTAKES)) assert.doesNotThrow(() => sourceWithMistake(name));
});
