// Measures the isolate's memory use while posts from several users are waiting to be processed.

import { NESTED, reportMemory } from "./flood.mjs";
import { eventually } from "./fixture.mjs";

/** The number of large messages that each of three users sends. */
const MESSAGES = 207;
/**
 * The number of deeply nested posts that each of eight users announces. This many fill the space allowed for one user.
 */
const NOTICES = 32;

export async function measure(stage) {
  await stage.start("assistant");
  const { objects } = stage;
  const devices = await Promise.all(Array.from({ length: 8 }, (_, index) => stage.device(`user-${index}`)));
  for (const device of devices) await stage.exchange("assistant", device);
  const sendAll = async (device, count, content, options) => {
    for (let sent = 0; sent < count; sent += 1) await device.send("agent:assistant", content, options);
  };

  await objects.limits.take();
  await devices[0].send("agent:assistant", "stuck");
  await Promise.all(devices.slice(0, 3).map((device) => sendAll(device, MESSAGES, `quiet${"x".repeat(32_700)}`)));
  await reportMemory(objects, `while ${3 * MESSAGES} messages of 32 KB wait for a slow handler`);
  await objects.call("assistant", "release");
  await stage.asleep("assistant");

  // Suspend the agent until the users have disconnected, so that it cannot certify their posts.
  process.kill(objects.pid, "SIGSTOP");
  for (const device of devices) {
    await sendAll(device, NOTICES, [{ type: "text", text: "quiet" }, ...NESTED], { until: "stored" });
    await device.settled({ quietMs: 100 }).then(device.close);
  }
  process.kill(objects.pid, "SIGCONT");
  await objects.limits.take();
  // `keys` returns one key for each conversation that has announced posts.
  const begun = async () => (await objects.call("assistant", "keys", "notices", "")).length;
  await eventually("the notices", async () => (await begun()) === devices.length, 1_000);
  await stage.asleep("assistant");
  await reportMemory(objects, "while eight users send deeply nested JSON");
}
