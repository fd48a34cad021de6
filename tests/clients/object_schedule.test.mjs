// Tests when an `AgentObject` sets its alarm. tests/agents/agent_object.test.mjs runs the whole object.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Schedule } from "../../target/client-package/dist/app/cloudflare/schedule.js";

const DAY_SECONDS = 86_400;

/** Returns a function that lets a new instance of one object do `work`, and returns the seconds until its alarm. */
function object(t) {
  t.mock.timers.enable({ apis: ["Date"] });
  const values = new Map();
  let alarmMs;
  const kv = { get: (key) => values.get(key), put: (key, value) => values.set(key, value) };
  return (work) => {
    work(new Schedule({ kv, setAlarm: (atMs) => (alarmMs = atMs) }));
    return (alarmMs - Date.now()) / 1_000;
  };
}

const fail = (schedule) => (schedule.opening(), schedule.failed());
const closeFor = (seconds) => (schedule) => (schedule.opening(), schedule.closed(Date.now() + seconds * 1_000));

test("an agent that always fails is opened ever more rarely, until it has closed well", (t) => {
  const after = object(t);
  const delays = Array.from({ length: 16 }, () => after(fail));
  assert.deepEqual([...delays.slice(0, 3), delays.at(-1)], [10, 20, 40, DAY_SECONDS]);
  assert.deepEqual([after(closeFor(60)), after(fail)], [60, 10]);
});

test("a webhook that comes while the agent closes opens it again at once", (t) => {
  const called = (schedule) => (schedule.opening(), schedule.called(), schedule.closed(Date.now() + 60_000));
  assert.equal(object(t)(called), 0);
});

test("resets delay the next opening only while no work is finished between them", (t) => {
  const after = object(t);
  const open = (schedule) => schedule.opening();
  assert.deepEqual([after(open), after(open), after(open)], [2, 4, 8]);
  assert.deepEqual([after((schedule) => (open(schedule), schedule.provedStable())), after(open)], [2, 4]);
});
