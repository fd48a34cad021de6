// Which rows a person has seen, and where the line "New" stands.

import assert from "node:assert/strict";
import { test } from "node:test";
import { ReadProgress } from "./read_progress.ts";

const row = (key, fields) => ({ key, hash: `hash of ${key}`, mine: false, isUnread: false, ...fields });
const ROWS = [row("a"), row("b", { isUnread: true }), row("c", { isUnread: true }), row("d", { mine: true })];
const keysOf = (rows) => rows.map(({ key }) => key).join("");

test("a row below the screen is not seen, and scrolling back forgets none", () => {
  const progress = new ReadProgress().see(ROWS, 2);
  assert.deepEqual([keysOf(progress.seenOf(ROWS)), progress.unseenIn(ROWS)], ["ab", 1]);
  assert.equal(progress.see(ROWS, 1), progress);
});

test("a row whose author has replaced its text is unseen until it is on the screen again", () => {
  const replaced = [...ROWS.with(2, row("c", { hash: "another" })), row("e")];
  const before = new ReadProgress().see(ROWS, 4);
  const progress = before.see(replaced, 5);
  assert.deepEqual(
    [before, progress].map((one) => keysOf(one.seenOf(replaced))),
    ["abd", "abcde"],
  );
});

test("a signature needs no measuring, but a new row, a replaced text and a return to unread rows do", () => {
  const progress = new ReadProgress().show(ROWS).see(ROWS, 4);
  assert.equal(progress.isUpToDate(ROWS.with(2, row("c", { status: "certified" }))), true);
  assert.equal(progress.isUpToDate([...ROWS, row("e")]), false);
  assert.equal(progress.isUpToDate(ROWS.with(2, row("c", { hash: "another" }))), false);
  assert.equal(progress.hide().isUpToDate(ROWS), false);
});

test("the line stays while the person reads, moves when she returns, and goes when she answers", () => {
  const later = [row("a"), row("b"), row("c", { isUnread: true })];
  const progress = new ReadProgress().show(ROWS);
  assert.deepEqual(
    [progress, progress.show(later), progress.hide().show(later), progress.answer().show(later)].map(
      (one) => one.firstNew,
    ),
    ["b", "b", "c", undefined],
  );
});
