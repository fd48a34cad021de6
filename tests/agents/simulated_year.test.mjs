// The thorough run of the simulated year (decision 0005). It needs no deployment, and is here because the quick run has all of `rules/`.

import assert from "node:assert/strict";
import { test } from "node:test";
import { MISTAKES } from "../support/year/mistakes.mjs";
import { liveYears } from "../support/year/run.mjs";

const SEEDS = 200;
const THREAD_SEEDS = 500;

// In parts, so that each stays far below a test's timeout.
for (let first = 1; first <= SEEDS; first += 50)
  test(`an app keeps its promises through the simulated years ${first} to ${first + 49}`, async ({ signal }) => {
    await Promise.all([liveYears(first, first + 24, { signal }), liveYears(first + 25, first + 49, { signal })]);
  });

for (let first = 1; first <= THREAD_SEEDS; first += 250)
  test(`threads keep their promises through the simulated lives ${first} to ${first + 249}`, async ({ signal }) => {
    const options = { threads: true, signal };
    await Promise.all([liveYears(first, first + 124, options), liveYears(first + 125, first + 249, options)]);
  });

for (const [mistake, { foundBy, seed }] of Object.entries(MISTAKES))
  test(`the year finds the planted mistake ${mistake}`, async ({ signal }) => {
    await assert.rejects(liveYears(seed, seed + SEEDS, { mistake, signal }), {
      stderr: new RegExp(`^Error: ${foundBy}: `, "m"),
    });
  });
