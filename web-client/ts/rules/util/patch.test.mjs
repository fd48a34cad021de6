// Tests that a patch reproduces the next version of an object, and carries only what has changed.

import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { applyPatch, createPatch } from "./patch.ts";

const ITEMS = Array.from({ length: 8 }, (_, key) => ({ key }));
const list = fc.array(fc.constantFrom(...ITEMS));
const state = fc.record({ rows: list, count: fc.nat(2), other: fc.oneof(list, fc.constantFrom(undefined, ...ITEMS)) });
const forAnyChange = (property) => fc.assert(fc.property(state, state, property), { seed: 1, numRuns: 200 });

/** Returns the patch as another tab receives it. */
const sent = (previous, next) => structuredClone(createPatch(previous, next));

test("applying a patch gives the next version, and leaves the previous one unchanged", () => {
  forAnyChange((previous, next) => {
    const before = structuredClone({ ...previous });
    assert.deepEqual(applyPatch(previous, sent(previous, next)), { ...next });
    assert.deepEqual({ ...previous }, before);
  });
});

test("an item that stays in a list keeps its identity and is not sent, wherever it moves", () => {
  const rows = fc.shuffledSubarray(ITEMS);
  const property = (before, after) => {
    const patch = sent({ rows: before }, { rows: after });
    const added = after.filter((item) => !before.includes(item));
    assert.deepEqual(
      patch.rows.pieces.flatMap(({ item }) => item ?? []),
      added,
    );
    assert.deepEqual(
      applyPatch({ rows: before }, patch).rows.filter((item) => !before.includes(item)),
      added,
    );
  };
  fc.assert(fc.property(rows, rows, property), { seed: 1, numRuns: 200 });
});

test("an unchanged field is not sent", () => {
  assert.deepEqual(createPatch({ rows: ITEMS, count: 1 }, { rows: ITEMS, count: 2 }), { count: { value: 2 } });
});

test("the first patch replaces whatever the receiver had, even with `undefined`", () => {
  forAnyChange((stale, next) => assert.deepEqual(applyPatch(stale, sent({}, next)), { ...next }));
});

test("a change in the middle of a long list is described by three pieces", () => {
  const rows = Array.from({ length: 1_000 }, (_, key) => ({ key }));
  assert.deepEqual(createPatch({ rows }, { rows: rows.with(500, "new") }).rows.pieces, [
    { from: 0, count: 500 },
    { item: "new" },
    { from: 501, count: 499 },
  ]);
});
