// The thorough run of the simulated year (decision 0005). It needs no deployment, but lives in this folder because the
// quick run includes everything in `rules/`.

import assert from "node:assert/strict";
import { test } from "node:test";
import { scaled } from "../support/scale.mjs";
import { SMALL_LIMITS } from "../support/year/limits.mjs";
import { simulateYears, QUICK_YEARS } from "../support/year/run.mjs";

const SEEDS = scaled(40);

test(`an app's invariants hold through the rest of ${SEEDS} simulated years, which reach every limit`, async ({
  signal,
}) => {
  // This file runs in the background queue (`xtask/src/test/plan.rs`).
  const options = { signal, background: true };
  const middle = Math.floor((QUICK_YEARS + 1 + SEEDS) / 2);
  const halves = await Promise.all([
    simulateYears(QUICK_YEARS + 1, middle, options),
    simulateYears(middle + 1, SEEDS, options),
  ]);
  const reached = new Set(halves.flatMap(({ limits }) => Object.keys(limits)));
  assert.deepEqual(reached, new Set(Object.keys(SMALL_LIMITS)));
});
