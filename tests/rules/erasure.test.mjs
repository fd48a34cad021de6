// @ts-nocheck
// A fault that the simulated year has found. A change of its events could make the seeds miss it, so it has this
// script.

import assert from "node:assert/strict";
import { test } from "node:test";
import { SOON_MS } from "../support/year/checkers.mjs";
import { USERS, World } from "../support/year/world.mjs";

test("an erasure also deletes the quota of a device that was answered while the Registry was down", async () => {
  const world = new World({ seed: 1, asksAboutNewDevices: false }, { isObject: true, checkers: {} });
  const { shop, registry, operator } = world;
  const device = world.addDevice(USERS[0]);
  const rowsOfDevice = () => [...shop.storage.dump()].filter((row) => JSON.stringify(row).includes(device.address));
  shop.engine.setNetwork(false);
  void device.page.write(shop.address);
  await world.pass(SOON_MS);

  registry.isDown = true;
  shop.engine.setNetwork(true);
  await world.pass(SOON_MS);
  assert.equal(rowsOfDevice().length, 1);

  registry.isDown = false;
  await operator.erase(device.user);
  assert.deepEqual(rowsOfDevice(), []);
});
