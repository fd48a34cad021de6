// Tests how a chat's rows are split into groups.

import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { groupRows, NO_GROUPS, OVERTAKING_MAX, ROWS_PER_GROUP } from "./row_groups.ts";

let nextKey = 0;
const newRows = (count, status) => Array.from({ length: count }, () => ({ key: String(nextKey++), status }));
const sizesOf = ({ groups }) => groups.map(({ start, end }) => end - start);
const groupIdsOf = ({ rows, groups }) =>
  new Map(groups.flatMap(({ id, start, end }) => rows.slice(start, end).map(({ key }) => [key, id])));

test("posts that arrive one at a time fill one group after another", () => {
  let grouped = NO_GROUPS;
  for (const row of newRows(2 * ROWS_PER_GROUP + 1, "sent")) {
    const earlier = grouped.rows;
    grouped = groupRows(groupRows(grouped, [...earlier, row]), [...earlier, { ...row, status: "certified" }]);
  }
  assert.deepEqual(sizesOf(grouped), [ROWS_PER_GROUP, ROWS_PER_GROUP, 1]);
});

test("an older page gets groups of its own", () => {
  const newest = groupRows(NO_GROUPS, newRows(3, "certified"));
  const grouped = groupRows(newest, [...newRows(ROWS_PER_GROUP + 2, "certified"), ...newest.rows]);
  assert.deepEqual(sizesOf(grouped), [ROWS_PER_GROUP, 2, 3]);
});

test("a row that stays uncertified does not keep every later post in its group", () => {
  const stuck = newRows(1, "failed");
  const certified = newRows(1, "certified");
  let grouped = groupRows(NO_GROUPS, [...certified, ...stuck]);
  for (const row of newRows(3 * OVERTAKING_MAX, "certified")) {
    certified.push(row);
    grouped = groupRows(grouped, [...certified, ...stuck]);
  }
  assert.equal(Math.max(...sizesOf(grouped)), OVERTAKING_MAX);
});

/** The ways in which a view's rows change. Each gets the certified and the uncertified rows, and two random numbers. */
const CHANGES = [
  (certified, _, at, count) => certified.splice(at % (certified.length + 1), 0, ...newRows(count, "certified")),
  (certified, _, at, count) => certified.splice(at % (certified.length + 1), count),
  (_, pending, at, count) => pending.splice(at % (pending.length + 1), 0, ...newRows(count, "sent")),
  (_, pending, at) => pending.splice(at % (pending.length + 1), 1),
  (_, pending) => pending.reverse(),
  (certified, pending, _, count) =>
    certified.push(...pending.splice(0, count).map(({ key }) => ({ key, status: "certified" }))),
];

test("the groups cover every row in order, and only an uncertified row below many others changes its group", () => {
  const step = fc.tuple(fc.constantFrom(...CHANGES), fc.nat(), fc.integer({ min: 1, max: ROWS_PER_GROUP + 2 }));
  fc.assert(
    fc.property(fc.array(step, { maxLength: 40, size: "max" }), (steps) => {
      const certified = [];
      const pending = [];
      let grouped = NO_GROUPS;
      for (const [change, at, count] of steps) {
        change(certified, pending, at, count);
        const before = groupIdsOf(grouped);
        grouped = groupRows(grouped, [...certified, ...pending]);
        const after = groupIdsOf(grouped);
        assert.equal([...after.keys()].join(), grouped.rows.map(({ key }) => key).join());
        assert.equal(new Set(after.values()).size, grouped.groups.length);
        const mayMove = (key) => certified.length > OVERTAKING_MAX && pending.some((row) => row.key === key);
        assert.ok([...after].every(([key, id]) => (before.get(key) ?? id) === id || mayMove(key)));
      }
    }),
  );
});
