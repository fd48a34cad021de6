// Measures how much of an object's storage posts take for ever, and what each device adds.

import { reportCount } from "../support/figures.mjs";
import { repeat } from "./fixture.mjs";

const USERS = 10;
const KB_MAX = 18;

export async function measure(stage, scaled) {
  // With fewer, the figure is mostly that of pages that are not full yet.
  const rounds = Math.max(scaled(30), 10);
  await stage.start("assistant");
  const { objects } = stage;
  const devices = await Promise.all(Array.from({ length: USERS }, (_, index) => stage.device(`user-${index}`)));
  let bytes = 0;

  /**
   * Gives each of `senders` `count` rounds of two exchanges. Returns the growth of the storage for one round, in KB.
   */
  const growth = async (senders, count) => {
    await Promise.all(senders.map((device) => repeat(2 * count, () => stage.exchange("assistant", device))));
    await stage.asleep("assistant");
    const before = bytes;
    bytes = await objects.call("assistant", "storageBytes");
    return (bytes - before) / (senders.length * count) / 1_000;
  };

  // The first round also counts the empty store.
  await growth(devices.slice(0, 1), 1);
  const first = await growth(devices.slice(1), 1);
  const one = await growth(devices, rounds);
  reportCount("storage for four posts", one, "KB", { goal: KB_MAX });
  reportCount("extra storage for a new device", first - one, "KB");
}
