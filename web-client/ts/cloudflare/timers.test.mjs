// Tests the stored timers of an `AgentObject`. tests/agents/object_timers.test.mjs runs them in workerd.

import assert from "node:assert/strict";
import { DatabaseSync } from "node:sqlite";
import { test } from "node:test";
import { ATTEMPTS_MAX, Timers, TIMERS_MAX } from "./timers.ts";

function object(t) {
  t.mock.timers.enable({ apis: ["Date"] });
  const database = new DatabaseSync(":memory:");
  const sql = { exec: (statement, ...values) => Iterator.from(database.prepare(statement).all(...values)) };
  const timers = new Timers({ sql });
  const errors = [];
  const onError = ({ message }, { timer }) => errors.push(`${timer}: ${message}`);
  /** Advances the clock to the earliest timer, and fires it from a fresh `Timers` instance. */
  const fire = (handle) => (t.mock.timers.setTime(timers.dueAt), new Timers({ sql }).fireNext(handle, onError));
  return { timers, errors, fire };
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

test("a timer that keeps crashing the object is deleted and reported after a day of backoff", async (t) => {
  const { timers, errors, fire } = object(t);
  timers.set("poison", 0);
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) void fire(neverEnd);
  await fire(fail);
  assert.deepEqual(errors, ["poison: a timer was deleted after failing 15 times"]);
  assert.deepEqual([new Date().getUTCHours(), timers.dueAt], [23, Infinity]);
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
