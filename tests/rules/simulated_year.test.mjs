// A few seeds of the simulated year (decision 0005). `agents/simulated_year.test.mjs` has the others.

import assert from "node:assert/strict";
import { test } from "node:test";
import { MISTAKES, sourceWith } from "../support/year/mistakes.mjs";
import { liveYears, QUICK } from "../support/year/run.mjs";

test("an app keeps its promises through a few simulated years, in which requests end in every way", async ({
  signal,
}) => {
  const outcomes = await liveYears(1, QUICK.years, { signal });
  assert.deepEqual(Object.keys(outcomes).sort(), ["approved", "expired", "rejected", "withdrawn"]);
});

test("threads keep their promises through a few simulated lives, whose exports have both colours", async ({
  signal,
}) => {
  const counts = await liveYears(1, QUICK.lives, { threads: true, signal });
  for (const name of ["same devices/green", "with a liar/green", "with a liar/yellow"])
    assert.ok(counts[name] > 0, name);
});

// Only the nightly run searches for them, so without this test a commit could remove one unnoticed.
test("every planted mistake still fits the source", () => {
  for (const name of Object.keys(MISTAKES)) assert.doesNotThrow(() => sourceWith(name));
});
