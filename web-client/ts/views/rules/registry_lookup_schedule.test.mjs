// Tests when an open view polls the Registry for its members' devices.

import assert from "node:assert/strict";
import { test } from "node:test";
import { LookupSchedule } from "./registry_lookup_schedule.ts";

const MINUTE = 60_000;

/** Returns the delay before each of the first `count` polls, in minutes. */
function pausesOf(wait, count) {
  const schedule = new LookupSchedule(0);
  let now = 0;
  return Array.from({ length: count }, () => {
    const pauseMs = schedule.scheduleNext(wait, now);
    now += pauseMs;
    schedule.markDueIfElapsed(now - 1);
    assert.equal(schedule.isDue, false);
    schedule.markDueIfElapsed(now);
    assert.equal(schedule.isDue, true);
    schedule.recordLookup(now);
    return pauseMs / MINUTE;
  });
}

test("the poll interval doubles from a minute up to a day, or up to an hour while a post is pending", () => {
  assert.deepEqual(pausesOf("none", 14), [1, 1, 2, 4, 8, 16, 32, 64, 128, 256, 512, 1024, 1440, 1440]);
  assert.deepEqual(pausesOf("post", 9), [1, 1, 2, 4, 8, 16, 32, 60, 60]);
  assert.deepEqual(pausesOf("first-post", 6), [1, 1, 1, 1, 1, 1.25]);
});

test("a post that is pending for under a minute neither triggers a poll nor resets the backoff", () => {
  const schedule = new LookupSchedule(0);
  schedule.recordLookup(60 * MINUTE);
  assert.equal(schedule.scheduleNext("post", 70 * MINUTE), MINUTE);
  assert.equal(schedule.scheduleNext("none", 70.5 * MINUTE), 49.5 * MINUTE);
});

test("a poll that could not run stays due and is rescheduled without busy looping", () => {
  const schedule = new LookupSchedule(0);
  schedule.markDueIfElapsed(schedule.scheduleNext("none", 0));
  assert.deepEqual([schedule.scheduleNext("none", MINUTE), schedule.isDue], [MINUTE, true]);
});
