// Tests which results make `cargo xtask bench` fail.

import assert from "node:assert/strict";
import { test } from "node:test";
import { checkCount, report, reportCount, reportSpread, reportValue } from "../bench/support/figures.mjs";
import { COMPARED_TURNS, isSlowdown } from "../bench/support/limits.mjs";
import { seededRandom } from "../support/random.mjs";

/** Returns the rows that `work` prints. */
function rowsOf(t, work) {
  const { mock } = t.mock.method(console, "log", () => {});
  work();
  mock.restore();
  return mock.calls.map((call) => JSON.parse(call.arguments[0]));
}

const turnsOf = (turn, length = COMPARED_TURNS) => Array.from({ length }, (_, index) => turn(index));

test("a benchmark budget is rejected if its unit is a time, a rate or unknown", () => {
  for (const unit of ["ms", "ms of CPU", "ms, p99", "rows/s", "MB/s", "calls a second", "times", "dollars"]) {
    assert.throws(() => report({ what: "w", conclave: 1, unit, budget: 2 }), /is no count/, unit);
    assert.throws(() => checkCount("w", 1, unit, { goal: 2 }), /is no count/, unit);
    assert.throws(() => reportSpread("w", [[1, 1]], unit, 2), /is no count/, unit);
  }
});

test("a timing that misses its goal is reported as missed but does not fail the benchmark", (t) => {
  const [{ goal, budget, isSlower }] = rowsOf(t, () => reportValue("w", 3, "ms", 2));
  assert.deepEqual([goal.verdict, budget, isSlower], ["missed", null, false]);
});

test("a count's budget defaults to its goal unless it is set explicitly", (t) => {
  for (const [count, limits, verdict, isExceeded] of [
    [2, { goal: 2 }, "met", false],
    [3, { goal: 2 }, "missed", true],
    [3, { goal: 2, budget: 3 }, "missed", false],
    [8, { goal: 2, baseline: 4 }, "met", false],
    [9, { goal: 2, baseline: 4 }, "missed", true],
    [undefined, { budget: 2 }, undefined, true],
  ]) {
    const [row] = rowsOf(t, () => reportCount("w", count, "rows read", limits));
    assert.deepEqual([row.goal?.verdict, row.budget.isExceeded], [verdict, isExceeded]);
    assert.deepEqual(
      rowsOf(t, () => checkCount("w", count, "rows read", limits)),
      verdict === "met" ? [] : [row],
    );
  }
});

test("a 20% slowdown is detected even while the machine's speed varies", (t) => {
  const turns = turnsOf((index) => [100 * (index + 1), 120 * (index + 1)]);
  assert.equal(rowsOf(t, () => reportSpread("w", turns, "ms"))[0].isSlower, true);
  assert.equal(isSlowdown(turnsOf(() => [0, 1])), true);
});

test("isSlowdown() is false if the difference is small, any round is a tie, or rounds are too few", () => {
  assert.equal(isSlowdown(turnsOf(() => [100, 109])), false);
  assert.equal(isSlowdown(turnsOf(() => [0, 0])), false);
  assert.equal(isSlowdown(turnsOf((index) => [100, index === 0 ? 100 : 300])), false);
  assert.equal(isSlowdown(turnsOf(() => [100, 300], COMPARED_TURNS - 1)), false);
});

test("with 20% noise, isSlowdown() rarely flags equal builds and usually detects a 50% slowdown", () => {
  const draw = seededRandom(1);
  const noisy = (cost) => (cost * (80 + draw(41))) / 100;
  const shareOfSlowdowns = (cost) =>
    Array.from({ length: 10_000 }, () => turnsOf(() => [noisy(100), noisy(cost)])).filter(isSlowdown).length / 10_000;
  assert.ok(shareOfSlowdowns(100) < 0.002);
  assert.ok(shareOfSlowdowns(150) > 0.8);
});
