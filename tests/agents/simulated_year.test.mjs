// The thorough run of the simulated year (decision 0005). It needs no deployment, and is here because the quick run has all of `rules/`.

import assert from "node:assert/strict";
import { test } from "node:test";
import { MISTAKES } from "../support/year/mistakes.mjs";
import { liveYears } from "../support/year/run.mjs";

const SEEDS = 200;

// In parts, so that each stays far below a test's timeout.
for (let first = 1; first <= SEEDS; first += 50)
  test(`an app keeps its promises through the simulated years ${first} to ${first + 49}`, async ({ signal }) => {
    await Promise.all([liveYears(first, first + 24, { signal }), liveYears(first + 25, first + 49, { signal })]);
  });

for (const [mistake, { foundBy, seed }] of Object.entries(MISTAKES))
  test(`the year finds the planted mistake ${mistake}`, async ({ signal }) => {
    await assert.rejects(liveYears(seed, seed + SEEDS, { mistake, signal }), {
      stderr: new RegExp(`^Error: ${foundBy}: `, "m"),
    });
  });
