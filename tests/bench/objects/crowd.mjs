// Has an agent exchange posts with many users, a third of whom stay offline. It then measures verifying that agent's
// old records (the scrub), and recovering after the backend is restored from a backup.

import { temporaryFolder } from "../../support/deployment.mjs";
import { operate } from "../../support/operator.mjs";
import { checkCount, checkValue, repeatNearGoal, reportCount, reportTurns, reportValue } from "../support/figures.mjs";
import { formatCount, eventually, countPostsWith } from "./fixture.mjs";

const AT_ONCE = 8;

/** The number of certified posts to which the scrub's cost is extrapolated before it is compared with its goal. */
const LARGE = 400_000;

/** The goal for the ratio of each cost in the last turns to the same cost in the early turns. */
const SLOWDOWN_MAX = 1.25;
/**
 * The budget for the ratio of late to early cost, for the costs that are counts. It exceeds the goal because timers
 * determine how often a conversation is evicted and reloaded.
 */
const GROWTH_MAX = 1.5;

/**
 * The budget for publishes per absent user after a restore. The agent proposes its first post again, signs it, and may
 * need a third publish for the notices of its later posts. The fourth allows for one resend on a busy machine.
 */
const RESTORE_PUBLISHES_MAX = 4;

/** The costs other than CPU time. */
const CHECKS = [
  ["wasm memory", "wasmMiB", "MiB"],
  ["rows read", "rowsRead", "rows"],
  ["rows written", "rowsWritten", "rows"],
  ["publishes", "publishes", "calls"],
];

/** Calls `work` with each number from `first` up to but excluding `end`, with at most `atOnce` calls in flight. */
async function forEachConcurrently(first, end, atOnce, work) {
  let next = first;
  const worker = async () => {
    while (next < end) await work(next++);
  };
  await Promise.all(Array.from({ length: atOnce }, worker));
}

export async function measure(stage, scaled) {
  const [users, total, batch] = [150, 2_000, 200].map(scaled);
  await stage.start("assistant");
  const { objects, deployment } = stage;
  const devices = [];
  const isAway = (user) => user % 3 === 2;
  await forEachConcurrently(0, users, AT_ONCE, async (user) => {
    devices[user] = await stage.device(`user-${user}`);
    if (isAway(user)) await devices[user].close();
  });
  // A turn is either an exchange or one post to an offline user. Each user's turns run sequentially.
  const turns = [];
  const talk = (first, end) =>
    forEachConcurrently(first, end, AT_ONCE, (number) => {
      const user = number % users;
      const work = () =>
        isAway(user) ? stage.post("assistant", devices[user]) : stage.exchange("assistant", devices[user]);
      return (turns[user] = (turns[user] ?? Promise.resolve()).then(work));
    });
  await stage.asleep("assistant");
  // Discard each user's first turn, because it also starts the conversation and runs while the process is still cold.
  await stage.cost("assistant", () => talk(0, users));
  const first = await stage.cost("assistant", () => talk(users, users + batch));
  await stage.cost("assistant", () => talk(users + batch, total - batch));
  const last = await stage.cost("assistant", () => talk(total - batch, total));
  const after = `after ${formatCount(total)} turns`;
  reportTurns(`slowdown ${after}`, [[first.cpuMs, last.cpuMs]], "ms of CPU", SLOWDOWN_MAX);
  for (const [name, field, unit] of CHECKS)
    checkCount(`growth of ${name} ${after}`, last[field], unit, {
      baseline: first[field],
      goal: SLOWDOWN_MAX,
      budget: GROWTH_MAX,
    });

  const present = devices.filter((_, user) => !isAway(user));
  let certified = 0;
  for (const device of present) certified += await countPostsWith("assistant", device);
  await Promise.all(present.map((device) => device.close()));
  const maintain = (scrubs) =>
    stage.cost("assistant", async () => {
      await objects.call("assistant", "maintain", scrubs);
      await eventually("the maintenance", async () => (await objects.call("assistant", "stored")).sweptAt > 0);
    });
  await repeatNearGoal(async () => {
    const sweep = await maintain(false);
    const scrub = await maintain(true);
    checkCount("publishes while old records are verified", scrub.publishes, "calls", { goal: 0 });
    checkValue("the longest event while old records are verified", scrub.eventMs, "ms of CPU", 30_000);
    // Both runs include opening the agent and the sweep, so their difference is the cost of the scrub.
    const dailyMs = ((scrub.cpuMs - sweep.cpuMs) * LARGE) / certified / 7;
    reportValue(`verifying old records, scaled to ${formatCount(LARGE)} posts`, dailyMs / 1_000, "s of CPU a day", 40);
  });

  const backup = temporaryFolder();
  await operate(deployment.url, "backup", backup.path);
  await operate(deployment.url, "restore", backup.path).finally(backup.remove);
  const away = users - present.length;
  reportCount(
    `publishes after the backend is restored from a backup, with ${away} users away`,
    (await maintain()).publishes,
    "calls",
    { goal: away, budget: RESTORE_PUBLISHES_MAX * away },
  );
  checkCount("publishes in the second wake after a restore", (await maintain()).publishes, "calls", { goal: 0 });
}
