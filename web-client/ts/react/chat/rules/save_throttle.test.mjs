import assert from "node:assert/strict";
import { test } from "node:test";
import { SaveThrottle } from "./save_throttle.ts";

/** Returns a throttle on a fake clock that starts at 0, and the times at which it has saved. */
function throttleOnFakeClock() {
  let now = 0;
  const timers = new Set();
  const saves = [];
  function startTimer(callback, delayMs) {
    const timer = { callback, dueAt: now + delayMs };
    timers.add(timer);
    return () => timers.delete(timer);
  }
  function advance(ms) {
    for (const end = now + ms; now < end; ) {
      now += 1;
      for (const timer of timers) if (timer.dueAt <= now && timers.delete(timer)) timer.callback();
    }
  }
  const throttle = new SaveThrottle({ monotonic: () => now, startTimer }, () => saves.push(now));
  return { throttle, advance, saves };
}

test("continuous typing is saved at its first keystroke, every two seconds, and after its last keystroke", () => {
  const { throttle, advance, saves } = throttleOnFakeClock();
  for (let keystroke = 0; keystroke < 40; keystroke++) {
    throttle.requestSave();
    advance(170);
  }
  advance(10_000);
  assert.deepEqual(saves, [0, 2_000, 4_000, 6_000, 8_000]);
});

test("a keystroke after a pause is saved immediately and only once", () => {
  const { throttle, advance, saves } = throttleOnFakeClock();
  throttle.requestSave();
  advance(2_000);
  throttle.requestSave();
  assert.equal(throttle.isScheduled, false);
  advance(10_000);
  assert.deepEqual(saves, [0, 2_000]);
});

test("an immediate save replaces the scheduled one, and starts a new interval", () => {
  const { throttle, advance, saves } = throttleOnFakeClock();
  throttle.requestSave();
  throttle.requestSave();
  assert.equal(throttle.isScheduled, true);
  advance(500);
  throttle.saveNow();
  assert.equal(throttle.isScheduled, false);
  throttle.requestSave();
  advance(10_000);
  assert.deepEqual(saves, [0, 500, 2_500]);
});
