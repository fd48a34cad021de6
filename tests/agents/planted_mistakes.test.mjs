// Shows that the checkers of the simulated year can fail (decision 0005). This is a background file
// (`xtask/src/test/plan.rs`).
//
// Each mistake records a seed that finds it, and a year ends at its first violation. So a mistake costs less than one
// year.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { MISTAKES } from "../support/year/mistakes.mjs";
import { simulateYears } from "../support/year/run.mjs";

/**
 * A change of the events or of the app can change what a seed does. This many seeds after the recorded one are then
 * tried.
 */
const SEARCH_SEEDS = 200;

describe("the year finds the planted mistake", { concurrency: 2 }, () => {
  for (const [mistake, { foundBy, seed }] of Object.entries(MISTAKES))
    test(mistake, async (t) => {
      const report = await simulateYears(seed, seed + SEARCH_SEEDS, {
        mistake,
        background: true,
        signal: t.signal,
      }).then(
        () => assert.fail("no seed finds it"),
        (error) => error.message,
      );
      assert.match(report, new RegExp(`^Error: ${foundBy}: `, "m"));
      const found = Number(/^Seed (\d+) fails/m.exec(report)[1]);
      if (found !== seed) t.diagnostic(`to save this search, give ${mistake} the seed ${found} in year/mistakes.mjs`);
    });
});
