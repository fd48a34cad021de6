// Measures how much of a Durable Object's storage posts occupy permanently, and how much each device adds.

import { reportCount } from "../support/figures.mjs";
import { repeat } from "./fixture.mjs";

const USERS = 10;
const KB_MAX = 18;

export async function measure(stage, scaled) {
  // Use at least ten rounds. With fewer, partly filled database pages dominate the result.
  const rounds = Math.max(scaled(30), 10);
  await stage.start("assistant");
  const { objects } = stage;
  const devices = await Promise.all(Array.from({ length: USERS }, (_, index) => stage.device(`user-${index}`)));
  let bytes = 0;

  /**
   * Runs `count` rounds of two exchanges for each of `senders`. Returns the storage growth per sender and round, in KB.
   */
  const growth = async (senders, count) => {
    await Promise.all(senders.map((device) => repeat(2 * count, () => stage.exchange("assistant", device))));
    await stage.asleep("assistant");
    const before = bytes;
    bytes = await objects.call("assistant", "storageBytes");
    return (bytes - before) / (senders.length * count) / 1_000;
  };

  // Discard the first round, because its result includes the size of the empty store.
  await growth(devices.slice(0, 1), 1);
  const first = await growth(devices.slice(1), 1);
  const one = await growth(devices, rounds);
  reportCount("storage for four posts", one, "KB", { goal: KB_MAX });
  reportCount("extra storage for a new device", first - one, "KB");
}
