// Lets long test runs use more iterations than is affordable on every commit (decision 0044).

import assert from "node:assert/strict";

const SCALE = Number(process.env.CONCLAVE_TEST_SCALE ?? 1);
assert.ok(Number.isInteger(SCALE) && SCALE >= 1, "CONCLAVE_TEST_SCALE must be a whole number, at least 1");

/** Multiplies a count of seeds, kills or rounds by `CONCLAVE_TEST_SCALE`, which defaults to 1. */
export const scaled = (/** @type {number} */ count) => count * SCALE;
