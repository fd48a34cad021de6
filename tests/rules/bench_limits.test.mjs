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

test("a time, a rate or an unknown unit cannot have a budget", () => {
  for (const unit of ["ms", "ms of CPU", "ms, p99", "rows/s", "MB/s", "calls a second", "times", "dollars"]) {
    assert.throws(() => report({ what: "w", conclave: 1, unit, budget: 2 }), /is no count/, unit);
    assert.throws(() => checkCount("w", 1, unit, { goal: 2 }), /is no count/, unit);
    assert.throws(() => reportSpread("w", [[1, 1]], unit, 2), /is no count/, unit);
  }
});

test("a time that misses its goal says so, and breaks nothing", (t) => {
  const [{ goal, budget, isSlower }] = rowsOf(t, () => reportValue("w", 3, "ms", 2));
  assert.deepEqual([goal.verdict, budget, isSlower], ["missed", null, false]);
});

test("a count's goal is its budget, unless it names another", (t) => {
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

test("a build that costs a fifth more is slower, also while the machine's speed changes", (t) => {
  const turns = turnsOf((index) => [100 * (index + 1), 120 * (index + 1)]);
  assert.equal(rowsOf(t, () => reportSpread("w", turns, "ms"))[0].isSlower, true);
  assert.equal(isSlowdown(turnsOf(() => [0, 1])), true);
});

test("a small difference, one good turn or too few turns show no slowdown", () => {
  assert.equal(isSlowdown(turnsOf(() => [100, 109])), false);
  assert.equal(isSlowdown(turnsOf(() => [0, 0])), false);
  assert.equal(isSlowdown(turnsOf((index) => [100, index === 0 ? 100 : 300])), false);
  assert.equal(isSlowdown(turnsOf(() => [100, 300], COMPARED_TURNS - 1)), false);
});

test("with noise of a fifth either way, equal builds seldom differ, and half as much again mostly shows", () => {
  const draw = seededRandom(1);
  const noisy = (cost) => (cost * (80 + draw(41))) / 100;
  const shareOfSlowdowns = (cost) =>
    Array.from({ length: 10_000 }, () => turnsOf(() => [noisy(100), noisy(cost)])).filter(isSlowdown).length / 10_000;
  assert.ok(shareOfSlowdowns(100) < 0.002);
  assert.ok(shareOfSlowdowns(150) > 0.8);
});
