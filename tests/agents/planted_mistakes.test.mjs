// Shows that the checkers of the simulated year can fail (decision 0005). This is a background file (`xtask/src/test/plan.rs`).

import assert from "node:assert/strict";
import { test } from "node:test";
import { MISTAKES } from "../support/year/mistakes.mjs";
import { liveYears } from "../support/year/run.mjs";

/** How many seeds are tried for each planted mistake. A change of the events changes which seeds find it. */
const SEARCH_SEEDS = 200;

for (const [mistake, { foundBy, seed }] of Object.entries(MISTAKES))
  test(`the year finds the planted mistake ${mistake}`, async ({ signal }) => {
    await assert.rejects(liveYears(seed, seed + SEARCH_SEEDS, { mistake, background: true, signal }), {
      message: new RegExp(`^Error: ${foundBy}: `, "m"),
    });
  });
