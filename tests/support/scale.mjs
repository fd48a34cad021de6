// Lets a long run repeat more than every commit can afford (decision 0044).

import assert from "node:assert/strict";

const SCALE = Number(process.env.CONCLAVE_TEST_SCALE ?? 1);
assert.ok(Number.isInteger(SCALE) && SCALE >= 1, "CONCLAVE_TEST_SCALE must be a whole number, at least 1");

/** Multiplies a number of seeds, kills or rounds by `CONCLAVE_TEST_SCALE`, which is 1 unless set. */
export const scaled = (/** @type {number} */ count) => count * SCALE;
