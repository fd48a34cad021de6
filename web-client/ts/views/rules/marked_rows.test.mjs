import assert from "node:assert/strict";
import { test } from "node:test";
import { rowsToMark } from "./marked_rows.ts";

const ALL = [{ hash: "a" }, { hash: "b" }];

test("markRead() takes the given rows, or all of them without an argument or with an event", () => {
  assert.deepEqual(rowsToMark([ALL[1]], ALL), [ALL[1]]);
  for (const shown of [undefined, new Event("click")]) assert.equal(rowsToMark(shown, ALL), ALL);
});

test("markRead() rejects a choice of rows that is not an array of them, instead of marking every row", () => {
  for (const shown of [
    ALL[0],
    new Set(ALL),
    Promise.resolve(ALL),
    "a key",
    ["a key"],
    [null],
    false,
    null,
    { rows: [] },
  ])
    assert.throws(() => rowsToMark(shown, ALL), { code: "invalid-options" });
});
