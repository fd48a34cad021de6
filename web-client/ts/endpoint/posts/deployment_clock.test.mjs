// Tests which clock is used to timestamp a post.

import assert from "node:assert/strict";
import { test } from "node:test";
import { deploymentClock } from "./deployment_clock.ts";
import { Log } from "../../rules/log/log.ts";
import { HOUR_MS } from "../../rules/util/time.ts";

const START = 1_000 * HOUR_MS;

/**
 * Simulates a tab on a device whose clock is `device.ahead` hours fast. `device.slept` is the number of hours spent
 * asleep, which the monotonic clock has not counted.
 */
function tabOn(t, device) {
  const trueTime = () => START + (device.slept ?? 0) * HOUR_MS;
  t.mock.method(performance, "now", () => 0);
  t.mock.method(Date, "now", () => trueTime() + device.ahead * HOUR_MS);
  let listener;
  const call = async () => (device.isOffline ? undefined : -device.ahead * HOUR_MS);
  const { now, checkedNow } = deploymentClock({ log: new Log({}), call }, { listen: (given) => (listener = given) });
  const hoursOff = (time) => (time - trueTime()) / HOUR_MS;
  return {
    connect: () => listener({ kind: "connection", state: "online" }),
    error: () => hoursOff(now()),
    checkedError: async () => hoursOff(await checkedNow()),
  };
}

for (const [what, ahead, change] of [
  ["a fast clock is set right", 2, { ahead: 0 }],
  ["a slow clock is set right", -2, { ahead: 0 }],
  ["a clock is set back", 0, { ahead: -72 }],
  ["the device sleeps", 2, { slept: 8 }],
])
  test(`a post has the deployment's time at once, and offline, after ${what}`, async (t) => {
    const device = { ahead };
    const tab = tabOn(t, device);
    tab.connect();
    assert.equal(await tab.checkedError(), 0);
    Object.assign(device, change, { isOffline: true });
    assert.deepEqual([tab.error(), await tab.checkedError()], [0, 0]);
  });

test("a clock that is set ahead looks like a sleep, so a post waits for the deployment's time", async (t) => {
  const device = { ahead: 0 };
  const tab = tabOn(t, device);
  tab.connect();
  await tab.checkedError();
  device.ahead = 2;
  assert.deepEqual([await tab.checkedError(), tab.error()], [0, 0]);
});

test("a clock that is set right before the first connection needs no correction", (t) => {
  const device = { ahead: 2, isOffline: true };
  const tab = tabOn(t, device);
  device.ahead = 0;
  assert.equal(tab.error(), 0);
});

test("an answer that a jump has overtaken is not used", async (t) => {
  const device = { ahead: 2 };
  const tab = tabOn(t, device);
  tab.connect();
  Object.assign(device, { ahead: 0, isOffline: true });
  assert.equal(await tab.checkedError(), 0);
});
