// Tests the table of jobs and its migration. tests/agents/starter_assistant.test.mjs runs the migration in workerd.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createFormerTables, objectStorage } from "../../../../tests/support/job_harness.mjs";
import { IS_PENDING, JobTable } from "./job_table.ts";

const NOW = 1_799_999_999_999;
const PROGRESS = { posts: 3, volumeStart: 0, volumeBytes: 9, files: [{ position: 1, state: "pending" }] };
const TIMERS = [
  { name: "exhausted", dueAt: NOW, attempts: 15, state: null },
  { name: "new", dueAt: 2.5, attempts: 0, state: null },
];
const RECORDS = [
  { name: "agent:ann", dueAt: NOW, attempts: 2, state: { notBefore: NOW - 1, isBehind: true, progress: PROGRESS } },
  { name: "agent:ben", dueAt: Infinity, attempts: 0, state: { notBefore: 0, isBehind: false, progress: PROGRESS } },
];

function addFormerJobs(storage) {
  createFormerTables(storage);
  for (const { name, dueAt, attempts } of TIMERS)
    storage.sql.exec('INSERT INTO "conclave.timers" VALUES (?, ?, ?)', name, dueAt, attempts);
  for (const { name, dueAt, attempts, state } of RECORDS) {
    const row = [name, dueAt < Infinity ? dueAt : null, state.notBefore, attempts, Number(state.isBehind)];
    storage.sql.exec('INSERT INTO "conclave.records" VALUES (?, ?, ?, ?, ?, ?)', ...row, JSON.stringify(PROGRESS));
  }
  return storage;
}

function jobsOf(storage, kind) {
  const table = new JobTable(storage, kind);
  return table.names("TRUE").map((name) => table.get(name));
}

test("the timers and records of 0.9.0 open whole, wherever a kill interrupts their migration", () => {
  let steps = 0;
  for (let wasKilled = true; wasKilled; steps++) {
    const storage = addFormerJobs(objectStorage());
    const first = storage.restart(steps);
    try {
      jobsOf(first, "timer");
    } catch (error) {
      assert.equal(error.message, "killed");
    }
    wasKilled = first.isKilled();
    assert.deepEqual([jobsOf(storage, "timer"), jobsOf(storage, "record")], [TIMERS, RECORDS]);
    assert.deepEqual(Object.keys(storage.dump().tables), ["conclave.jobs"]);
    assert.deepEqual(new JobTable(storage, "record").names(IS_PENDING), ["agent:ann"]);
  }
  assert.ok(steps > 5, `the migration took only ${steps} steps`);
});

test("the migration is repeated if the app rolls back a transaction around it", () => {
  const storage = addFormerJobs(objectStorage());
  const table = new JobTable(storage, "timer");
  assert.throws(() => storage.transactionSync(() => (table.delete("new"), assert.fail("planted"))), /planted/);
  assert.deepEqual(table.names("TRUE"), ["exhausted", "new"]);
});

test("jobs that 0.9.0 stored after a rollback are added to the others", () => {
  const storage = objectStorage();
  const earlier = { name: "before", dueAt: 1, attempts: 0, state: null };
  new JobTable(storage, "timer").put(earlier);
  assert.deepEqual(jobsOf(addFormerJobs(storage), "timer"), [earlier, ...TIMERS]);
});

test("jobs of different kinds can have the same name", () => {
  const storage = objectStorage();
  for (const kind of ["timer", "order"]) new JobTable(storage, kind).put(TIMERS[1]);
  new JobTable(storage, "timer").delete("new");
  assert.deepEqual([jobsOf(storage, "timer"), jobsOf(storage, "order")], [[], [TIMERS[1]]]);
});

test("an object without jobs stores nothing", () => {
  const storage = objectStorage();
  new JobTable(storage, "timer").delete("none");
  assert.deepEqual([jobsOf(storage, "timer"), storage.dump()], [[], { values: {}, tables: {} }]);
});

test("a table of a later version is rejected and left unchanged", () => {
  const storage = addFormerJobs(objectStorage());
  storage.kv.put("conclave.jobs-version", 2);
  const before = storage.dump();
  const table = new JobTable(storage, "timer");
  for (const use of [() => table.get("new"), () => table.put(TIMERS[0]), () => table.delete("new")])
    assert.throws(use, { code: "newer-schema", message: /jobs are stored in version 2/ });
  assert.deepEqual(storage.dump(), before);
});
