// Tests which topics keep their push subscriptions when an `AgentObject` has more topics than it may subscribe to.

import assert from "node:assert/strict";
import { test } from "node:test";
import { isRecentlyUsed, isReportDue, newestFirst } from "./push_subscription_priority.ts";

const DAY_MS = 86_400_000;

test("ignored topics lose their push subscriptions first, followed by the least recently used", () => {
  const [busy, quiet, blocked] = [
    [9, true],
    [1, true],
    [10, false],
  ].map(([day, isRead]) => ({ readMs: day * DAY_MS, isRead }));
  assert.deepEqual(newestFirst([blocked, quiet, busy]), [busy, quiet, blocked]);
  assert.deepEqual(
    [busy, quiet, blocked].map((topic) => isRecentlyUsed(topic, 10 * DAY_MS)),
    [true, false, false],
  );
});

test("a push subscription shortage is reported once, then daily while it affects active topics", () => {
  const reports = [];
  for (let hour = 0; hour < 240; hour += 1) {
    const shortage = { at: (hour * DAY_MS) / 24, isLive: hour >= 2 && hour < 40 };
    if (isReportDue(shortage, reports.at(-1))) reports.push({ ...shortage, hour });
  }
  assert.deepEqual(
    reports.map(({ hour }) => hour),
    [0, 2, 26],
  );
});
