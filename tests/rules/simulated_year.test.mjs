// A few seeds of the simulated year (decision 0005). `agents/simulated_year.test.mjs` has the others.

import assert from "node:assert/strict";
import { test } from "node:test";
import { liveYears } from "../support/year/run.mjs";

test("an app keeps its promises through five simulated years, in which requests end in every way", async ({
  signal,
}) => {
  const outcomes = await liveYears(1, 5, { signal });
  assert.deepEqual(Object.keys(outcomes).sort(), ["approved", "expired", "rejected", "withdrawn"]);
});
