import assert from "node:assert/strict";
import { test } from "node:test";
import { admitFiles, afterDownload, filesDueAt, nextBatch } from "./record_files.ts";

const MIB = 1 << 20;
const cite = (count, size, payer = 0, position = payer) =>
  Array.from({ length: count }, (_, index) => ({ position, index, payer, size }));

test("a file over 8 MiB has a batch to itself", () => {
  const tracked = admitFiles([], [...cite(2, 25 * MIB), ...cite(1, 1, 1)]);
  assert.deepEqual([tracked.length, nextBatch(tracked, 0)], [3, tracked.slice(0, 1)]);
});

test("a file that is cited again is tracked once", () => {
  assert.equal(admitFiles(admitFiles([], cite(1, 1)), cite(2, 1)).length, 2);
});

test("an author's budget spans records, and leaves another author's untouched", () => {
  const spent = admitFiles([], cite(8, 8 * MIB));
  const added = admitFiles(spent, [...cite(1, 1, 0, 2), ...cite(1, 1, 1)]).slice(8);
  assert.deepEqual(
    added.map(({ payer }) => payer),
    [1],
  );
});

test("empty files use up the budget too", () => {
  assert.equal(admitFiles([], cite(1_000, 0)).length, 256);
});

test("a batch is bounded in files and in bytes", () => {
  assert.equal(nextBatch(admitFiles([], cite(30, 1)), 0).length, 20);
  assert.equal(nextBatch(admitFiles([], cite(3, 3 * MIB)), 0).length, 2);
});

test("a failed file waits for its retry, and then comes after the untried ones", () => {
  const [first, second] = admitFiles([], cite(2, 1));
  const failed = afterDownload(first, "unavailable", 0);
  assert.deepEqual(nextBatch([failed, second], 9_999), [second]);
  assert.deepEqual(nextBatch([failed, second], 10_000), [second, failed]);
  const kept = afterDownload(second, "kept", 0);
  assert.deepEqual([filesDueAt([failed, kept]), filesDueAt([kept])], [10_000, Infinity]);
});

for (const [outcome, days] of [
  ["invalid", 0],
  ["unavailable", 7],
])
  test(`a file that stays ${outcome} is given up after ${days} days`, () => {
    let [file] = admitFiles([], cite(1, 1));
    let now = 0;
    while ((file = afterDownload(file, outcome, now)).state === "pending") now = file.dueAt;
    assert.ok(now > 0, "it is retried");
    assert.deepEqual([file.state, Math.round(now / 86_400_000)], [outcome, days]);
  });
