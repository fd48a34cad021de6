// Checks counts against their budgets in a test.

/** @import { TestContext } from "node:test" */
import assert from "node:assert/strict";

/** Deployment variables that raise the limits high enough that none is reached, while usage is still tracked. */
export const RAISED_LIMITS = { CONCLAVE_LIMITS_FACTOR: 10_000 };

/** Deployment variables that prevent the streams' keepalive pings, which would be counted. */
export const WITHOUT_PINGS = { CONCLAVE_KEEPALIVE_INTERVAL_MS: 3_600_000, CONCLAVE_MAX_PONG_WAIT_MS: 7_200_000 };

/** @param {number[]} values */
export function median(values) {
  const sorted = values.toSorted((one, other) => one - other);
  const middle = sorted.length >> 1;
  return sorted.length % 2 === 1 ? sorted[middle] : (sorted[middle - 1] + sorted[middle]) / 2;
}

/**
 * Prints each count that has a budget, and fails if one exceeds it. A count of 0 fails too unless its budget is 0,
 * because it suggests that the counter is broken. `details` is added to the failure's message.
 * @param {TestContext} t @param {Record<string, number>} counts @param {Record<string, number>} budgets
 */
export function assertWithinBudgets(t, counts, budgets, details = "") {
  for (const [name, budget] of Object.entries(budgets)) {
    const count = counts[name];
    const summary = `${name}: ${Number(count.toFixed(2))}, with a budget of ${budget}`;
    t.diagnostic(summary);
    assert.ok(count <= budget && (count > 0 || budget === 0), `${summary}\n${details}`);
  }
}
