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

test("a device reports activity at most once a minute, on the leading and trailing edge", () => {
  assert.deepEqual(reportsOf({}), []);
  assert.deepEqual(reportsOf({ 0: "look", 5: "look", 500: "write" }), [0, 60, 500]);
  assert.deepEqual(reportsOf(Array(130).fill("write")), [0, 60, 120, 180]);
});

test("leaving the page cancels the pending activity report for an interaction but not for a post", () => {
  assert.deepEqual(reportsOf({ 0: "look", 5: "look", 9: "leave" }), [0]);
  assert.deepEqual(reportsOf({ 0: "look", 5: "write", 9: "leave" }), [0, 60]);
});

test("stale activity is not reported after reconnecting, except for a program's startup", () => {
  assert.deepEqual(reportsOf({ 0: "look" }, { onlineFrom: 100 }), [100]);
  assert.deepEqual(reportsOf({ 0: "look", 1: "write" }, { onlineFrom: 300 }), []);
  assert.deepEqual(reportsOf({ 0: "start" }, { onlineFrom: 300 }), [300]);
});

test("a Registry restore makes an activity report due immediately, even if one was in flight", () => {
  const throttle = new ActivityReportThrottle();
  throttle.onSent();
  throttle.recordActivity("restore", 1);
  throttle.onAccepted(2);
  assert.equal(throttle.dueInMs(2), 0);
});

test("setting the clock back does not delay an activity report", () => {
  const throttle = new ActivityReportThrottle();
  throttle.onAccepted(3_600_000);
  throttle.recordActivity("look", 0);
  assert.equal(throttle.dueInMs(0), 0);
});
