// Tests which clock is used to timestamp a post.

import assert from "node:assert/strict";
import { test } from "node:test";
import { deploymentClock } from "./deployment_clock.ts";
import { Log } from "../rules/log/log.ts";
import { HOUR_MS } from "../rules/util/time.ts";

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
  ["a fast device clock is corrected", 2, { ahead: 0 }],
  ["a slow device clock is corrected", -2, { ahead: 0 }],
  ["the device clock is set back", 0, { ahead: -72 }],
  ["the device sleeps", 2, { slept: 8 }],
])
  test(`the deployment clock stays correct while offline after ${what}`, async (t) => {
    const device = { ahead };
    const tab = tabOn(t, device);
    tab.connect();
    assert.equal(await tab.checkedError(), 0);
    Object.assign(device, change, { isOffline: true });
    assert.deepEqual([tab.error(), await tab.checkedError()], [0, 0]);
  });

test("checkedNow() resynchronises with the deployment after the device clock jumps forward", async (t) => {
  const device = { ahead: 0 };
  const tab = tabOn(t, device);
  tab.connect();
  await tab.checkedError();
  device.ahead = 2;
  assert.deepEqual([await tab.checkedError(), tab.error()], [0, 0]);
});

test("no offset is applied if the device clock is corrected before the first connection", (t) => {
  const device = { ahead: 2, isOffline: true };
  const tab = tabOn(t, device);
  device.ahead = 0;
  assert.equal(tab.error(), 0);
});

test("a clock offset is discarded if the device clock jumps while it is being fetched", async (t) => {
  const device = { ahead: 2 };
  const tab = tabOn(t, device);
  tab.connect();
  Object.assign(device, { ahead: 0, isOffline: true });
  assert.equal(await tab.checkedError(), 0);
});
