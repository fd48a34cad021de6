// The thorough run of the simulated year (decision 0005). It needs no deployment, and is here because the quick run has all of `rules/`.

import assert from "node:assert/strict";
import os from "node:os";
import { test } from "node:test";
import { MISTAKES } from "../support/year/mistakes.mjs";
import { liveYears } from "../support/year/run.mjs";

const SEEDS = 200;
const THREAD_SEEDS = 500;

// This is a background file (`xtask/src/test/plan.rs`). The processes that it starts inherit the priority.
os.setPriority(os.constants.priority.PRIORITY_LOW);

/** Lives the seeds from 1 to `last`, in two processes. */
const liveAll = (last, options) =>
  Promise.all([liveYears(1, last / 2, options), liveYears(last / 2 + 1, last, options)]);

test(`an app keeps its promises through ${SEEDS} simulated years`, ({ signal }) => liveAll(SEEDS, { signal }));

test(`threads keep their promises through ${THREAD_SEEDS} simulated lives`, ({ signal }) =>
  liveAll(THREAD_SEEDS, { threads: true, signal }));

for (const [mistake, { foundBy, seed }] of Object.entries(MISTAKES))
  test(`the year finds the planted mistake ${mistake}`, async ({ signal }) => {
    await assert.rejects(liveYears(seed, seed + SEEDS, { mistake, signal }), {
      stderr: new RegExp(`^Error: ${foundBy}: `, "m"),
    });
  });
