// Tests the stored timers of an `AgentObject`. tests/agents/object_timers.test.mjs runs them in workerd.

import assert from "node:assert/strict";
import { DatabaseSync } from "node:sqlite";
import { test } from "node:test";
import { DAY_MS, HOUR_MS } from "../rules/util/time.ts";
import { FAILING_TIMERS_MAX, QUICK_ATTEMPTS, Timers, TIMERS_MAX } from "./timers.ts";

function object(t) {
  t.mock.timers.enable({ apis: ["Date"] });
  const database = new DatabaseSync(":memory:");
  const sql = { exec: (statement, ...values) => Iterator.from(database.prepare(statement).all(...values)) };
  const values = new Map();
  const kv = { get: (key) => values.get(key), put: (key, value) => values.set(key, value) };
  const timers = new Timers({ sql, kv });
  const errors = [];
  const onError = ({ message }, { timer }) => errors.push(`${timer}: ${message}`);
  /** Advances the clock to the earliest timer, and fires it from a fresh `Timers` instance. */
  const fire = (handle) => (t.mock.timers.setTime(timers.dueAt), new Timers({ sql, kv }).fireNext(handle, onError));
  return { timers, errors, fire, sql };
}

const fail = () => Promise.reject(new Error("planted"));
/** Simulates a handler that is interrupted by an object reset. */
const neverEnd = () => new Promise(() => {});

test("timers fire once, in order and not early, and setting a name again replaces its time", async (t) => {
  const { timers, fire } = object(t);
  for (const [name, at] of Object.entries({ moved: 1, deleted: 2, kept: new Date(3) })) timers.set(name, at);
  timers.set("moved", 4);
  timers.delete("deleted");
  const fired = [];
  const note = (name) => fired.push(`${name} ${Date.now()}`);
  await timers.fireNext(note, assert.fail);
  await fire(note);
  await fire(note);
  assert.deepEqual([fired, timers.dueAt], [["kept 3", "moved 4"], Infinity]);
});

test("a handler can reschedule or delete its own timer, even if the handler then fails", async (t) => {
  const { timers, fire } = object(t);
  timers.set("own", 1);
  await fire(() => timers.set("own", 1));
  assert.equal(timers.dueAt, 1);
  await fire(() => (timers.set("own", 2), fail()));
  assert.equal(timers.dueAt, 2);
  await fire(() => (timers.delete("own"), fail()));
  assert.equal(timers.dueAt, Infinity);
});

test("a failed timer is reported and rescheduled without blocking other timers", async (t) => {
  const { timers, errors, fire } = object(t);
  timers.set("bad", 0);
  timers.set("good", 1);
  await fire(fail);
  await fire((name) => assert.equal(name, "good"));
  assert.deepEqual([errors, timers.dueAt], [["bad: planted"], 10_000]);
});

/** Fails the earliest timer until it has used up its quick attempts. */
async function exhaust(fire) {
  for (let attempt = 0; attempt < QUICK_ATTEMPTS; attempt++) await fire(fail);
}

test("a timer that keeps failing or crashing the object is retried daily until it succeeds", async (t) => {
  const { timers, fire } = object(t);
  timers.set("poison", 0);
  for (let attempt = 1; attempt < QUICK_ATTEMPTS; attempt++) void fire(neverEnd);
  const before = timers.failing;
  void fire(neverEnd);
  assert.deepEqual([Math.floor(Date.now() / HOUR_MS), timers.dueAt - Date.now()], [23, DAY_MS]);
  await fire(fail);
  assert.equal(timers.dueAt - Date.now(), DAY_MS);
  assert.deepEqual([before.count, timers.failing], [0, { count: 1, names: ["poison"], dropped: 0 }]);
  await fire(() => undefined);
  assert.deepEqual([timers.dueAt, timers.failing.count], [Infinity, 0]);
});

test("a timer that 0.8.0 was about to delete is kept and fired", async (t) => {
  const { timers, fire, sql } = object(t);
  sql.exec(
    'CREATE TABLE "conclave.timers" (name TEXT PRIMARY KEY, dueAt REAL NOT NULL, attempts INTEGER NOT NULL) WITHOUT ROWID',
  );
  sql.exec(`INSERT INTO "conclave.timers" VALUES ('exhausted', 1, 15), ('new', 2, 0)`);
  const fired = [];
  for (let turn = 0; turn < 2; turn++) await fire((name) => fired.push(name));
  assert.deepEqual([fired, timers.dueAt], [["exhausted", "new"], Infinity]);
});

test("failing timers leave room for new ones, and need room themselves to be set again", async (t) => {
  const { timers, fire } = object(t);
  timers.set("failing", 0);
  await exhaust(fire);
  for (let index = 0; index < TIMERS_MAX; index++) timers.set(String(index), 9);
  assert.throws(() => timers.set("failing", 1), { code: "resource-exhausted" });
  timers.delete("0");
  timers.set("failing", 1);
  assert.equal(timers.failing.count, 0);
});

test("a daily retry waits for the other timers that are due", async (t) => {
  const { timers, fire } = object(t);
  timers.set("failing", 0);
  await exhaust(fire);
  timers.set("later", timers.dueAt + 1);
  t.mock.timers.setTime(timers.dueAt + 1);
  const fired = [];
  for (let turn = 0; turn < 2; turn++) await timers.fireNext((name) => fired.push(name), assert.fail);
  assert.deepEqual(fired, ["later", "failing"]);
});

test("beyond the limit on failing timers, the one that has failed most often is dropped and reported", async (t) => {
  const { timers, errors, fire, sql } = object(t);
  timers.set("newest", 0);
  sql.exec(
    `WITH RECURSIVE numbers(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < ?)
     INSERT INTO "conclave.timers" SELECT 'old ' || n, ?, ? + (n = 7) FROM numbers`,
    ...[FAILING_TIMERS_MAX, 2 * DAY_MS, QUICK_ATTEMPTS],
  );
  await exhaust(fire);
  assert.deepEqual(
    errors.filter((error) => !error.endsWith("planted")),
    ["old 7: a timer was deleted because more than 1000 keep failing"],
  );
  const { count, names, dropped } = timers.failing;
  assert.deepEqual([count, names.length, dropped], [FAILING_TIMERS_MAX, 5, 1]);

  // The loss is still reported after the app has been fixed.
  sql.exec('DELETE FROM "conclave.timers"');
  t.mock.timers.tick(29 * DAY_MS);
  assert.deepEqual(timers.failing, { count: 0, names: [], dropped: 1 });
  t.mock.timers.tick(DAY_MS);
  assert.equal(timers.failing.dropped, 0);
});

test("set() rejects an invalid timer or a new one over the limit, but still allows rescheduling", (t) => {
  const { timers } = object(t);
  for (const name of ["", "x".repeat(257), 1]) assert.throws(() => timers.set(name, 1), { code: "invalid-options" });
  for (const at of [undefined, null, "1", Infinity, new Date("soon")])
    assert.throws(() => timers.set("a", at), { code: "invalid-options" });
  for (let index = 0; index < TIMERS_MAX; index++) timers.set(String(index), 9);
  assert.throws(() => timers.set("more", 1), { code: "resource-exhausted" });
  timers.set("0", 2);
  assert.equal(timers.dueAt, 2);
});

test("a timer name with a lone surrogate is rejected, but one with a complete emoji works", async (t) => {
  const { timers, fire } = object(t);
  const name = "remind 😀";
  const rejection = { code: "invalid-options", message: /a timer's name is not well-formed Unicode.* index 7/ };
  assert.throws(() => timers.set(name.slice(0, -1), 1), rejection);
  assert.throws(() => timers.delete(name.slice(0, -1)), rejection);
  timers.set(name, 1);
  const fired = [];
  await fire((given) => fired.push(given));
  assert.deepEqual([fired, timers.dueAt], [[name], Infinity]);
});
