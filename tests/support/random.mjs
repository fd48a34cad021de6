// Seeded pseudo-random numbers, so that the choices of a failed test can be replayed.

import assert from "node:assert/strict";
import { randomInt } from "node:crypto";

/**
 * Returns the seed in `CONCLAVE_TEST_SEED`, or `fallback` if that is not set. Prints the seed immediately, so that it
 * is available even if the test hangs.
 * @param {number} [fallback] Defaults to a new random seed for each run.
 */
export function chooseSeed(fallback = randomInt(2 ** 32)) {
  const seed = Number(process.env.CONCLAVE_TEST_SEED || fallback);
  assert.ok(Number.isInteger(seed), "CONCLAVE_TEST_SEED must be a whole number");
  console.error(`To replay these random choices, set CONCLAVE_TEST_SEED=${seed}`);
  return seed;
}

/**
 * Returns a linear congruential generator. Each call returns an integer from 0 to `bound - 1`.
 * @param {number} seed @returns {(bound: number) => number}
 */
export function seededRandom(seed) {
  let state = seed;
  return (bound) => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return Math.floor((state / 2 ** 32) * bound);
  };
}
