// Tests when a device reports to the Registry that it is in use.

import assert from "node:assert/strict";
import { test } from "node:test";
import { ActivityReportThrottle } from "./activity_report_throttle.ts";

/**
 * Runs the throttle over `activities`, which are keyed by second, and returns the seconds at which a report was
 * accepted.
 */
function reportsOf(activities, { onlineFrom = 0 } = {}) {
  const throttle = new ActivityReportThrottle();
  const reports = [];
  for (let second = 0; second < 1_000; second++) {
    const now = 1_000 * second;
    if (activities[second]) throttle.recordActivity(activities[second], now);
    if (throttle.dueInMs(now) > 0) continue;
    throttle.onSent();
    if (second < onlineFrom) continue;
    throttle.onAccepted(now);
    reports.push(second);
  }
  return reports;
}

test("a device reports only its use, at most once a minute, and a use within that minute at its end", () => {
  assert.deepEqual(reportsOf({}), []);
  assert.deepEqual(reportsOf({ 0: "look", 5: "look", 500: "write" }), [0, 60, 500]);
  assert.deepEqual(reportsOf(Array(130).fill("write")), [0, 60, 120, 180]);
});

test("a phone that she has put away does not report her glance again, but it reports a post", () => {
  assert.deepEqual(reportsOf({ 0: "look", 5: "look", 9: "leave" }), [0]);
  assert.deepEqual(reportsOf({ 0: "look", 5: "write", 9: "leave" }), [0, 60]);
});

test("a device that is online again reports no old use, except a program's start", () => {
  assert.deepEqual(reportsOf({ 0: "look" }, { onlineFrom: 100 }), [100]);
  assert.deepEqual(reportsOf({ 0: "look", 1: "write" }, { onlineFrom: 300 }), []);
  assert.deepEqual(reportsOf({ 0: "start" }, { onlineFrom: 300 }), [300]);
});

test("a restore is reported at once, also if it is noticed during a report", () => {
  const throttle = new ActivityReportThrottle();
  throttle.onSent();
  throttle.recordActivity("restore", 1);
  throttle.onAccepted(2);
  assert.equal(throttle.dueInMs(2), 0);
});

test("a clock that is set back delays no report", () => {
  const throttle = new ActivityReportThrottle();
  throttle.onAccepted(3_600_000);
  throttle.recordActivity("look", 0);
  assert.equal(throttle.dueInMs(0), 0);
});
