// What strangers can cause by sending requests to an agent that decides none.

import assert from "node:assert/strict";
import { test } from "node:test";
import { NO_REFUSALS, planRefusal } from "./refusals.ts";

const DAY_MS = 86_400_000;

test("strangers' requests make four of them known and cause one report a day, and a known asker is always answered", () => {
  let refusals = NO_REFUSALS;
  let answers = 0;
  let reports = 0;
  for (let hour = 24; hour < 96; hour += 1) {
    const { isAnswered, isReported, after } = planRefusal(refusals, true, (hour * DAY_MS) / 24);
    [refusals, answers, reports] = [after, answers + isAnswered, reports + isReported];
  }
  assert.deepEqual([answers, reports, planRefusal(refusals, false, 4 * DAY_MS).isAnswered], [4, 3, true]);
});
