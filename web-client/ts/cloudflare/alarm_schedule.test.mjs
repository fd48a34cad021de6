// Tests when an `AgentObject` sets its alarm, and when it retries a message. tests/agents/agent_object.test.mjs runs
// the whole object.

import assert from "node:assert/strict";
import { test } from "node:test";
import { CrashLoopGuard } from "./crash_loop_guard.ts";
import { AlarmSchedule } from "./alarm_schedule.ts";

const DAY_SECONDS = 86_400;

/**
 * Simulates one Durable Object. The returned function runs `work` on a fresh `AlarmSchedule` over the same storage, and
 * returns the seconds until the next alarm.
 */
function object(t) {
  t.mock.timers.enable({ apis: ["Date"] });
  const values = new Map();
  let alarmMs;
  const kv = Object.assign(values, { put: values.set });
  return (work) => {
    work(new AlarmSchedule({ kv, setAlarm: (atMs) => (alarmMs = atMs), deleteAlarm: () => (alarmMs = Infinity) }));
    return (alarmMs - Date.now()) / 1_000;
  };
}

const fail = (schedule) => (schedule.recordOpenAttempt(), schedule.recordFailure());
const closeFor = (seconds) => (schedule) => (
  schedule.recordOpenAttempt(), schedule.recordClose(Date.now() + seconds * 1_000)
);

test("the alarm backs off exponentially after failures and resets after a clean close", (t) => {
  const after = object(t);
  const delays = Array.from({ length: 16 }, () => after(fail));
  assert.deepEqual([...delays.slice(0, 3), delays.at(-1)], [10, 20, 40, DAY_SECONDS]);
  assert.deepEqual([after(closeFor(60)), after(fail)], [60, 10]);
});

test("a webhook that arrives while the agent is closing sets an immediate alarm", (t) => {
  const webhookArrived = (schedule) => (
    schedule.recordOpenAttempt(), schedule.onWebhook(), schedule.recordClose(Date.now() + 60_000)
  );
  assert.equal(object(t)(webhookArrived), 0);
});

test("a paused agent sets no alarm until it is resumed, even after a webhook or a failure", (t) => {
  const after = object(t);
  assert.equal(after(closeFor(60)), 60);
  for (const work of [(schedule) => schedule.pause(false), (schedule) => schedule.onWebhook(), closeFor(60), fail])
    assert.equal(after(work), Infinity);
  assert.equal(
    after((schedule) => (schedule.resume(), closeFor(60)(schedule))),
    60,
  );
});

test("pausing an open agent takes effect when it closes, after which wakeNow() sets no alarm", (t) => {
  const seconds = object(t)((schedule) => {
    schedule.recordOpenAttempt();
    schedule.pause(true);
    assert.equal(schedule.isFullyPaused, false);
    schedule.recordClose(Date.now());
    assert.equal(schedule.isFullyPaused, true);
    schedule.wakeNow();
  });
  assert.equal(seconds, Infinity);
});

test("the alarm backs off after repeated crashes until resetCrashBackoff() is called", (t) => {
  const after = object(t);
  const open = (schedule) => schedule.recordOpenAttempt();
  assert.deepEqual([after(open), after(open), after(open)], [2, 4, 8]);
  assert.deepEqual([after((schedule) => (open(schedule), schedule.resetCrashBackoff())), after(open)], [2, 4]);
});

test("CrashLoopGuard backs off a message that keeps crashing the object, but runs other messages", async (t) => {
  t.mock.timers.enable({ apis: ["Date"] });
  const values = new Map();
  const kv = Object.assign(values, { put: values.set });
  const run = (id, handle) => new CrashLoopGuard({ kv }).run(id, handle);
  const resetIn = (id) => void run(id, () => new Promise(() => undefined));
  const waits = (count) => assert.rejects(run("heavy", assert.fail), new RegExp(`reset ${count} times`));
  for (let count = 0; count < 3; count++) resetIn("heavy");
  await waits(3);
  assert.equal(await run("light", () => "reply"), "reply");
  t.mock.timers.tick(600_000);
  resetIn("heavy");
  t.mock.timers.tick(600_000);
  await waits(4);
  t.mock.timers.tick(600_000);
  const failing = run("heavy", () => Promise.reject(new Error("the app has failed")));
  await assert.rejects(failing, /the app has failed/);
  assert.equal(values.size, 0);
});

test("CrashLoopGuard flags a message as suspect after two interruptions, but still runs it", async () => {
  const values = new Map();
  const guard = new CrashLoopGuard({ kv: Object.assign(values, { put: values.set }) });
  const isSuspectAfterReset = () => {
    void guard.run("message", () => new Promise(() => undefined));
    return guard.isSuspect("message");
  };
  assert.deepEqual([isSuspectAfterReset(), isSuspectAfterReset()], [false, true]);
  assert.equal(await guard.run("message", () => "reply"), "reply");
  assert.equal(guard.isSuspect("message"), false);
});

test("an upcoming timer shortens the retry delay after a failure, but an overdue one does not", (t) => {
  const after = object(t);
  const failBefore = (seconds) => (schedule) => (
    schedule.recordOpenAttempt(), schedule.recordFailure(Date.now() + seconds * 1_000)
  );
  assert.deepEqual([after(failBefore(3)), after(failBefore(0)), after(failBefore(600))], [3, 20, 40]);
});

test("setting a timer never postpones the alarm, and sets no alarm while the agent is paused", async (t) => {
  t.mock.timers.enable({ apis: ["Date"] });
  const kv = Object.assign(new Map(), { put: (key, value) => kv.set(key, value) });
  let alarmMs = 500;
  const setAlarm = (atMs = null) => (alarmMs = atMs);
  const schedule = new AlarmSchedule({ kv, getAlarm: async () => alarmMs, setAlarm, deleteAlarm: setAlarm });
  const alarmAfter = (dueAt) => schedule.onTimerSet(dueAt).then(() => alarmMs);
  assert.deepEqual([await alarmAfter(900), await alarmAfter(300)], [500, 300]);
  schedule.pause(false);
  assert.equal(await alarmAfter(100), null);
});
