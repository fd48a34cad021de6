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

const closeWith = (obstacle) => (schedule) => (schedule.opening(), schedule.closed(obstacle));

test("a message that always fails is tried ever more rarely, but delays the retry of nothing else", (t) => {
  const after = object(t);
  for (const other of [7, "endpoint"]) {
    const delays = Array.from({ length: 16 }, () => after(closeWith(0)));
    assert.deepEqual([...delays.slice(0, 3), delays.at(-1)], [10, 20, 40, DAY_SECONDS]);
    assert.deepEqual([after(closeWith(other)), after(closeWith(other))], [10, 20]);
  }
  assert.equal(after(closeWith(undefined)), DAY_SECONDS);
});

test("an approval moves the alarm forward, and never back", (t) => {
  const after = object(t);
  const closeFor = (seconds) => (schedule) => (
    schedule.opening(), schedule.closed(undefined, Date.now() + seconds * 1_000)
  );
  assert.deepEqual([after(closeFor(60)), after(closeFor(7 * DAY_SECONDS))], [60, DAY_SECONDS]);
});

test("resets delay the next opening only while no work is finished between them", (t) => {
  const after = object(t);
  const open = (schedule) => schedule.opening();
  assert.deepEqual([after(open), after(open), after(open)], [2, 4, 8]);
  assert.deepEqual([after((schedule) => (open(schedule), schedule.provedStable())), after(open)], [2, 4]);
});
