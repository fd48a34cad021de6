// Sends many posts to offline devices, then measures how long the newest post takes to appear when they reconnect.

import { conversation } from "../../../target/client-package/dist/app.js";
import { checkCount, repeatNearGoal, reportTurns } from "../support/figures.mjs";
import { eventually, repeat } from "./fixture.mjs";

const DAY_MS = 86_400_000;

/** The maximum number of posts that an `AgentObject` keeps for an offline device. */
const WAITING_MAX = 256;

export async function measure(stage, scaled) {
  const missed = scaled(WAITING_MAX);
  await stage.start("assistant");
  // A device's reconnection can be timed only once, so each of the three runs has its own users.
  const open = (name) => Promise.all([0, 1, 2].map((run) => stage.device(`${name}-${run}`)));
  const longAway = await open("long");
  const brieflyAway = await open("brief");
  const devices = [...longAway, ...brieflyAway];
  for (const device of devices) await stage.exchange("assistant", device);
  await Promise.all(devices.map((device) => device.settled().then(device.close)));
  await stage.asleep("assistant");

  // Send one post fewer than `missed`, because `timeReturn` sends the last one.
  const postToAll = () => Promise.all(longAway.map((device) => stage.post("assistant", device)));
  const { openings } = await stage.cost("assistant", () => repeat(missed - 1, postToAll));
  const { alarm, sweptAt } = await stage.objects.call("assistant", "stored");
  // The posts are sent back to back, so the agent should open only once. Its next scheduled wake should be the daily
  // sweep.
  const extra = openings - 1 + Number(alarm < sweptAt + DAY_MS);
  checkCount("extra wakes, past or scheduled, for posts to three devices that are away", extra, "wakes", { goal: 0 });

  await repeatNearGoal(async (run) => {
    const times = [await timeReturn(stage, brieflyAway[run]), await timeReturn(stage, longAway[run])];
    reportTurns(
      `until the newest of ${missed} missed posts shows (baseline: a device that missed one)`,
      [times],
      "ms",
      2,
    );
  });
}

/**
 * Sends a post to a closed device and reopens the device. Returns the milliseconds from reopening until its view shows
 * that post.
 */
async function timeReturn(stage, closed) {
  const text = await stage.post("assistant", closed);
  await stage.asleep("assistant");
  const startMs = performance.now();
  await using device = await stage.device(closed.user.slice("user:".length));
  const view = conversation(device, "agent:assistant");
  const unsubscribe = view.subscribe(() => undefined);
  await eventually("the newest post", () => view.get().rows.some((row) => row.text === text), 10).finally(unsubscribe);
  return performance.now() - startMs;
}
