// Tests the format of the login's note.

import assert from "node:assert/strict";
import { test } from "node:test";
import { formatLoginNote, parseLoginNote } from "./login_note.ts";

test("a note round-trips, and one from 0.9.0 keeps its state", () => {
  assert.equal(formatLoginNote({ state: "signed-in", at: 7 }), "signed-in 7 v1");
  assert.deepEqual(parseLoginNote("signed-in 7 v1"), { state: "signed-in", at: 7 });
  for (const state of ["ended", "signing-out", "logout-failed", "signed-out"])
    assert.deepEqual(parseLoginNote(`${state} 7`), { state, at: 7 });
});

test("a damaged note, or one from a later release, counts as an ended login", () => {
  assert.deepEqual(parseLoginNote("signed-in 7 v2"), { state: "ended", at: 7 });
  assert.deepEqual(parseLoginNote("{}"), { state: "ended", at: 0 });
});
