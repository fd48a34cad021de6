// When the timer of due work fires.

import assert from "node:assert/strict";
import { test } from "node:test";
import { until } from "../../../../tests/support/until.mjs";
import { Log } from "../../../../web-client/ts/rules/log/log.ts";
import { sortable } from "../../../../web-client/ts/rules/util/time.ts";
import { DueTimer } from "./due_timer.ts";

test("a timer that was set by a slow clock is set again when the deployment's time is known", async () => {
  let now = 1_000;
  const delays = [];
  const startTimer = (_, delayMs) => (delays.push(delayMs), () => undefined);
  const endpoint = {
    log: new Log({}),
    now: () => now,
    checkedNow: async () => now,
    clock: { monotonic: () => 0, startTimer },
    values: {
      async *scan(index) {
        yield [`${index}${sortable(9_000)}/order`, "order"];
      },
    },
  };
  const timer = new DueTimer(endpoint, ["due/"], assert.fail);
  timer.update();
  await until("the first timer", () => delays.length === 1);
  now = 8_000;
  await timer.run();
  assert.deepEqual(delays, [8_000, 1_000]);
});
