// Tests how a view's window moves over a history.

import assert from "node:assert/strict";
import { test } from "node:test";
import { moveWindow } from "./history_window.ts";

const PAGE = 10;
const after = (...moves) => moves.reduce((window, move) => moveWindow(window, move, 100, PAGE), undefined);
const rangeOf = ({ start, end }) => [start, end];

test("the window tracks the newest posts except after a jump, and is clamped to the history", () => {
  assert.deepEqual(rangeOf(after("stay")), [90, Infinity]);
  assert.deepEqual(rangeOf(after("older", "older")), [70, Infinity]);
  assert.deepEqual(rangeOf(after({ at: 2 })), [0, 7]);
  assert.deepEqual(rangeOf(after({ at: 80 }, "newer", "older")), [65, 95]);
  assert.deepEqual(rangeOf(after({ at: 80 }, "newer", "newer")), [75, Infinity]);
  assert.deepEqual(rangeOf(after({ at: 20 }, "newest")), [90, Infinity]);
  assert.deepEqual(rangeOf(after("newest", "previous")), [80, 90]);
  assert.deepEqual(moveWindow(undefined, "older", 0, PAGE), { start: 0, end: Infinity, from: 0, total: 0 });
});

test("the window keeps the earlier posts that still precede it when it stays or moves up", () => {
  const fromAfter = (move) => moveWindow({ ...after("stay"), from: 70 }, move, 100, PAGE).from;
  assert.deepEqual(["stay", "older", { at: 25 }].map(fromAfter), [70, 70, 20]);
});

test("the window drops the earlier posts when it jumps down", () => {
  assert.equal(moveWindow({ ...after("older"), from: 60 }, "newest", 100, PAGE).from, 90);
});

test("a window that has missed more than ten pages jumps to the last page", () => {
  const window = { ...after("stay"), from: 70 };
  assert.deepEqual(moveWindow(window, "stay", 200, PAGE), { start: 90, end: Infinity, from: 70, total: 200 });
  assert.deepEqual(moveWindow(window, "stay", 201, PAGE), { start: 191, end: Infinity, from: 191, total: 201 });
});

test("a window on older posts stays in place however many posts arrive", () => {
  assert.deepEqual(rangeOf(moveWindow(after({ at: 20 }), "stay", 5_000, PAGE)), [15, 25]);
});

test("the window starts again from the last page if the history has become shorter", () => {
  assert.deepEqual(moveWindow(after({ at: 50 }), "stay", 0, PAGE), { start: 0, end: Infinity, from: 0, total: 0 });
});
