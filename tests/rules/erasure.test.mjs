// @ts-nocheck
// A regression test for a bug that the year-long simulation found. It is scripted here because the simulation's seeds
// could miss the bug if its events change.

import assert from "node:assert/strict";
import { test } from "node:test";
import { SOON_MS } from "../support/year/checkers.mjs";
import { USERS, World } from "../support/year/world.mjs";

test("erasing a user also deletes the quota row created for their device while the Registry did not know it", async () => {
  const world = new World({ seed: 1, asksAboutNewDevices: false }, { isObject: true, checkers: {} });
  const { shop, registry, operator } = world;
  const device = world.addDevice(USERS[0]);
  const rowsOfDevice = () => [...shop.storage.dump()].filter((row) => JSON.stringify(row).includes(device.address));
  shop.engine.setNetwork(false);
  void device.page.write(shop.address);
  await world.pass(SOON_MS);

  // Simulate a restore that has lost the device. The Registry responds, so the message is not held back.
  registry.lookUp = () => ({ userId: undefined, devices: [] });
  shop.engine.setNetwork(true);
  await world.pass(SOON_MS);
  assert.equal(rowsOfDevice().length, 1);

  delete registry.lookUp;
  await operator.erase(device.user);
  assert.deepEqual(rowsOfDevice(), []);
});
