// Tests the stored timers of an `AgentObject`. tests/agents/object_timers.test.mjs runs them in workerd.

import assert from "node:assert/strict";
import { test } from "node:test";
import { advance, objectStorage, openAgent } from "../../../tests/support/job_harness.mjs";
import { DAY_MS, HOUR_MS } from "../rules/util/time.ts";
import { TIMER_LIMITS, Timers } from "./timers.ts";

const { jobsMax, failingAfter, failingMax } = TIMER_LIMITS;

function object(t) {
  t.mock.timers.enable({ apis: ["Date", "setTimeout"] });
  const storage = objectStorage();
  const timers = new Timers(storage, assert.fail);
  const errors = [];
  /** Wakes a new instance of the object at `at`, and resets it once the due timers have fired. */
  async function fire(handle, at = timers.dueAt) {
    t.mock.timers.setTime(at);
    const instance = storage.restart();
    const agent = openAgent([new Timers(instance, handle)]);
    await advance(t, 0);
    errors.push(...agent.errors);
    instance.kill();
    await agent.close();
  }
  return { timers, errors, fire, sql: storage.sql };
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
  await fire(note, 2);
  await fire(note);
  await fire(note);
  assert.deepEqual([fired, timers.dueAt], [["kept 3", "moved 4"], Infinity]);
});

test("a timer that waits for a slot fires after an earlier one that is set meanwhile, or not if deleted", async (t) => {
  t.mock.timers.enable({ apis: ["Date", "setTimeout"], now: 9 });
  const fired = [];
  const timers = new Timers(objectStorage(), (name) => fired.push(name));
  const { context } = openAgent([timers]);
  const message = Promise.withResolvers();
  void context.slots.handlers.run(context.closing, () => message.promise);
  timers.set("deleted", 2);
  timers.set("later", 3);
  await advance(t, 0);
  timers.set("earlier", 1);
  timers.delete("deleted");
  assert.deepEqual(fired, []);
  message.resolve();
  await advance(t, 0);
  assert.deepEqual(fired, ["earlier", "later"]);
});

test("a handler can reschedule or delete its own timer, even if the handler then fails", async (t) => {
  const { timers, fire } = object(t);
  timers.set("own", 1);
  await fire(() => timers.set("own", 2));
  assert.equal(timers.dueAt, 2);
  await fire(() => (timers.set("own", 3), fail()));
  assert.equal(timers.dueAt, 3);
  await fire(() => (timers.delete("own"), fail()));
  assert.equal(timers.dueAt, Infinity);
});

test("a failed timer is reported and rescheduled without blocking other timers", async (t) => {
  const { timers, errors, fire } = object(t);
  timers.set("bad", 0);
  timers.set("good", 0);
  await fire((name) => name === "good" || fail());
  assert.deepEqual([errors, timers.dueAt], [["bad: planted"], 10_000]);
});

/** Fails the earliest timer until it has used up its quick attempts. */
async function exhaust(fire) {
  for (let attempt = 0; attempt < failingAfter; attempt++) await fire(fail);
}

test("a timer that keeps failing or crashing the object is retried daily until it succeeds", async (t) => {
  const { timers, fire } = object(t);
  timers.set("poison", 0);
  for (let attempt = 1; attempt < failingAfter; attempt++) await fire(neverEnd);
  const before = timers.health;
  await fire(neverEnd);
  assert.deepEqual([Math.floor(Date.now() / HOUR_MS), timers.dueAt - Date.now()], [23, DAY_MS]);
  await fire(fail);
  assert.equal(timers.dueAt - Date.now(), DAY_MS);
  assert.deepEqual([before.count, timers.health], [0, { count: 1, names: ["poison"], dropped: 0 }]);
  await fire(() => undefined);
  assert.deepEqual([timers.dueAt, timers.health.count], [Infinity, 0]);
});

test("failing timers leave room for new ones, and need room themselves to be set again", async (t) => {
  const { timers, fire } = object(t);
  timers.set("failing", 0);
  await exhaust(fire);
  for (let index = 0; index < jobsMax; index++) timers.set(String(index), 9);
  assert.throws(() => timers.set("failing", 1), { code: "resource-exhausted" });
  timers.delete("0");
  timers.set("failing", 1);
  assert.equal(timers.health.count, 0);
});

test("a daily retry waits for the other timers that are due", async (t) => {
  const { timers, fire } = object(t);
  timers.set("failing", 0);
  await exhaust(fire);
  timers.set("later", timers.dueAt + 1);
  const fired = [];
  await fire((name) => fired.push(name), timers.dueAt + 1);
  assert.deepEqual(fired, ["later", "failing"]);
});

/** Adds as many failing timers as an object keeps, of which `old 7` has failed most often. */
function addFailingTimers(sql) {
  sql.exec(
    `WITH RECURSIVE numbers(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < ?)
     INSERT INTO "conclave.jobs" SELECT 'timer', 'old ' || n, ?, ? + (n = 7), 'null' FROM numbers`,
    ...[failingMax, 2 * DAY_MS, failingAfter],
  );
}

test("beyond the limit on failing timers, the one that has failed most often is dropped and reported", async (t) => {
  const { timers, errors, fire, sql } = object(t);
  timers.set("newest", 0);
  addFailingTimers(sql);
  await exhaust(fire);
  assert.deepEqual(
    errors.filter((error) => !error.endsWith("planted")),
    ["old 7: a timer was deleted because more than 1000 keep failing"],
  );
  const { count, names, dropped } = timers.health;
  assert.deepEqual([count, names.length, dropped], [failingMax, 5, 1]);

  // The loss is still reported after the app has been fixed.
  sql.exec('DELETE FROM "conclave.jobs"');
  t.mock.timers.tick(29 * DAY_MS);
  assert.deepEqual(timers.health, { count: 0, names: [], dropped: 1 });
  t.mock.timers.tick(DAY_MS);
  assert.equal(timers.health.dropped, 0);
});

test("a timer that succeeds at its last quick attempt does not cause another to be dropped", async (t) => {
  const { timers, fire, sql } = object(t);
  timers.set("newest", 0);
  addFailingTimers(sql);
  for (let attempt = 1; attempt < failingAfter; attempt++) await fire(fail);
  await fire(() => undefined);
  assert.partialDeepStrictEqual(timers.health, { count: failingMax, dropped: 0 });
});

test("set() rejects an invalid timer or a new one over the limit, but still allows rescheduling", (t) => {
  const { timers } = object(t);
  for (const name of ["", "x".repeat(257), 1]) assert.throws(() => timers.set(name, 1), { code: "invalid-options" });
  for (const at of [undefined, null, "1", Infinity, new Date("soon")])
    assert.throws(() => timers.set("a", at), { code: "invalid-options" });
  for (let index = 0; index < jobsMax; index++) timers.set(String(index), 9);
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
