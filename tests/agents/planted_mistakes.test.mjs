// Verifies that the invariant checkers of the simulated year detect deliberately injected bugs (decision 0005). This
// file runs in the background queue (`xtask/src/test/plan.rs`).
//
// Each bug records a seed that exposes it, and a simulation stops at its first violation, so each test costs less than
// one simulated year.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { MISTAKES } from "../support/year/mistakes.mjs";
import { simulateYears } from "../support/year/run.mjs";

/**
 * The number of seeds to try after the recorded one. A change to the simulated events or to the app can stop the
 * recorded seed from exposing its bug.
 */
const SEARCH_SEEDS = 200;

describe("the simulated year detects the injected bug", { concurrency: 2 }, () => {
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
