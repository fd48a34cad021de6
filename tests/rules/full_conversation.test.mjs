// @ts-nocheck
// One story in the world of the simulated year, whose random events tell it too seldom.

import assert from "node:assert/strict";
import { test } from "node:test";
import { SOON } from "../support/year/checkers.mjs";
import { ask, readyOn } from "../support/year/events.mjs";
import { DAY } from "../support/year/scheduler.mjs";
import { USERS, World } from "../support/year/world.mjs";

test("a decision that a full conversation has refused leaves as soon as there is room, without a reconnect", async () => {
  const world = new World({ seed: 1, asksAboutNewDevices: false }, { checkers: {} });
  const { shop, limits } = world;
  const device = world.addDevice(USERS[0]);
  const statuses = () => device.shown.requests.map(({ status }) => status);
  await world.pass(SOON);
  ask(world, { to: [device.user], need: 1, openMs: DAY, isAwaited: false, which: 0 });
  await world.pass(SOON);

  shop.engine.setNetwork(false);
  for (let count = 0; count < limits.unfinishedPosts; count++) void device.page.write(shop.address);
  await world.pass(SOON);
  void device.decide(readyOn(device)[0], "approve");
  await world.pass(SOON);
  assert.deepEqual(statuses(), ["sending"]);

  shop.engine.setNetwork(true);
  await world.pass(SOON);
  assert.deepEqual(statuses(), ["approved"]);
});
