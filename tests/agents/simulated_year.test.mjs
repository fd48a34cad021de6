// The thorough run of the simulated year (decision 0005). It needs no deployment, and is here because the quick run has all of `rules/`.

import assert from "node:assert/strict";
import { test } from "node:test";
import { MISTAKES } from "../support/year/mistakes.mjs";
import { liveYears } from "../support/year/run.mjs";

const SEEDS = 200;

test(`an app keeps its promises through ${SEEDS} simulated years`, async ({ signal }) => {
  await Promise.all([liveYears(1, SEEDS / 2, { signal }), liveYears(SEEDS / 2 + 1, SEEDS, { signal })]);
});

for (const [mistake, { foundBy }] of Object.entries(MISTAKES))
  test(`the year finds the planted mistake ${mistake}`, async ({ signal }) => {
    await assert.rejects(liveYears(1, SEEDS, { mistake, signal }), { stderr: new RegExp(`^Error: ${foundBy}: `, "m") });
  });
