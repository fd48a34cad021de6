// The thorough run of the simulated year (decision 0005). It needs no deployment, and is here because the quick run has all of `rules/`.

import { test } from "node:test";
import { scaled } from "../support/scale.mjs";
import { liveYears, QUICK } from "../support/year/run.mjs";

const SEEDS = scaled(40);
const THREAD_SEEDS = scaled(100);

/** This is a background file (`xtask/src/test/plan.rs`). */
const live = (first, last, options) => liveYears(first, last, { ...options, background: true });

/** Lives the seeds from `first` to `last`, in two processes. */
function liveAll(first, last, options) {
  const middle = Math.floor((first + last) / 2);
  return Promise.all([live(first, middle, options), live(middle + 1, last, options)]);
}

test(`an app keeps its promises through the rest of ${SEEDS} simulated years`, ({ signal }) =>
  liveAll(QUICK.years + 1, SEEDS, { signal }));

test(`threads keep their promises through the rest of ${THREAD_SEEDS} simulated lives`, ({ signal }) =>
  liveAll(QUICK.lives + 1, THREAD_SEEDS, { threads: true, signal }));
