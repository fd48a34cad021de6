// Measures how much of an object's storage an approval takes for ever, and what each device adds.

import { reportValue } from "../support/figures.mjs";

const USERS = 10;
const KB_MAX = 18;

export async function measure(stage, scaled) {
  // With fewer, the figure is mostly that of pages that are not full yet.
  const rounds = Math.max(scaled(30), 10);
  await stage.start();
  const { objects } = stage;
  const devices = await Promise.all(Array.from({ length: USERS }, (_, index) => stage.device(`user-${index}`)));
  let bytes = 0;

  /** Has each of `deciders` approve `count` requests, which also go to one of `seconds`. Returns the growth of the storage for one approval, in KB. */
  const growth = async (deciders, count, seconds = []) => {
    const decide = async (device, index) => {
      const others = seconds.slice(index, index + 1).map(({ user }) => user);
      for (let done = 0; done < count; done += 1) await stage.approval("shop", device, others);
    };
    await Promise.all(deciders.map(decide));
    await stage.asleep("shop");
    const before = bytes;
    bytes = await objects.call("shop", "storageBytes");
    return (bytes - before) / (deciders.length * count) / 1_000;
  };

  // The first approval also creates the tables.
  await growth(devices.slice(0, 1), 1);
  const first = await growth(devices.slice(1), 1);
  const one = await growth(devices, rounds);
  const two = await growth(devices.slice(0, USERS / 2), rounds, devices.slice(USERS / 2));
  reportValue("storage for an approval with a reply", one, "KB", KB_MAX);
  reportValue("extra storage if the request goes to a second device", two - one, "KB");
  reportValue("extra storage for a device's first approval", first - one, "KB");
}
