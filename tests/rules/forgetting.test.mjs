// @ts-nocheck
// Tests what `Endpoint.forget` leaves of the values that views store, in the `World` of the year-long simulation.

import assert from "node:assert/strict";
import { test } from "node:test";
import { DRAFT_PREFIX } from "../../web-client/ts/rules/conversation_keys.ts";
import { SOON_MS } from "../support/year/checkers.mjs";
import { Engine } from "../support/year/engine.mjs";
import { createIdentity, seedCrypto } from "../support/year/identity.mjs";
import { Process } from "../support/year/process.mjs";
import { World } from "../support/year/world.mjs";

/** Opens an endpoint that has a draft for `address`. */
async function withDraft(address) {
  const world = new World({ seed: 1, asksAboutNewDevices: false }, { checkers: {} });
  seedCrypto((bound) => world.time.draw(bound));
  const done = async (work) => (await Promise.all([work, world.pass(SOON_MS)]))[0];
  const engine = new Engine(world, createIdentity("ann"));
  const { endpoint } = new Process(engine);
  await done(endpoint.values.put(DRAFT_PREFIX + address, "private"));
  return { done, engine, endpoint, drafts: async () => (await done(endpoint.values.list(DRAFT_PREFIX))).length };
}

test("a forget() that is interrupted once the engine has been called leaves no draft", async (t) => {
  const { done, engine, endpoint, drafts } = await withDraft("agent:ben");
  t.mock.method(engine, "forget", () => new Promise(() => {}));
  await done(void endpoint.forget("agent:ben"));
  assert.deepEqual([engine.forget.mock.callCount(), await drafts()], [1, 0]);
});

test("forget() rejects a group's address without deleting the group's draft", async () => {
  const { done, endpoint, drafts } = await withDraft("group:ben,cat");
  await done(assert.rejects(endpoint.forget("group:ben,cat"), { code: "invalid-address" }));
  assert.equal(await drafts(), 1);
});
