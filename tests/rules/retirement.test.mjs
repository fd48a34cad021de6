// @ts-nocheck
// Tests the one-time warning that `retireDevice` gives before it strands a post (decision 0088). It uses the `World` of
// the year-long simulation.

import assert from "node:assert/strict";
import { test } from "node:test";
import { conversation, retireDevice } from "../../web-client/ts/app.ts";
import { SOON_MS } from "../support/year/checkers.mjs";
import { Engine, OPERATIONS } from "../support/year/engine.mjs";
import { createIdentity, seedCrypto } from "../support/year/identity.mjs";
import { Process } from "../support/year/process.mjs";
import { World } from "../support/year/world.mjs";

const WARNING = { code: "delivery-pending", retryable: false };

/** Returns a device that has one certified post in a conversation with a shop. */
async function customerAndShop() {
  const world = new World({ seed: 1, asksAboutNewDevices: false }, { checkers: {} });
  seedCrypto((bound) => world.time.draw(bound));
  // The world has no simulated users to notify of a retirement.
  world.retire = (address) => world.registry.retire(address);
  const shop = new Engine(world, createIdentity("shop"));
  new Process(shop);
  const engine = new Engine(world, createIdentity("laptop", "user:ann"));
  const { endpoint } = new Process(engine);
  const done = async (work) => {
    await Promise.allSettled([work, world.pass(SOON_MS)]);
    return work;
  };
  const view = conversation(endpoint, shop.address);
  await done(view.send("hello"));
  return {
    world,
    shop,
    engine,
    endpoint,
    send: (text) => done(view.send(text)),
    retire: (next) => done(retireDevice(endpoint).then(next)),
  };
}

test("retireDevice() warns once about each published post that cannot be certified without its author", async () => {
  const { world, shop, engine, send, retire } = await customerAndShop();
  shop.setNetwork(false);
  await send("I cancel my order");
  assert.deepEqual(engine.storedAt(shop.address).unsent, []);
  await assert.rejects(retire(), { ...WARNING, message: /agent:shop.*never be certified/ });
  await send("and the other one");
  await assert.rejects(retire(), WARNING);
  assert.equal(world.registry.isRetired(engine.address), false);
  await retire();
  assert.equal(world.registry.isRetired(engine.address), true);
});

test("retireDevice() waits for a member who returns in time to certify the post", async () => {
  const { world, shop, engine, send, retire } = await customerAndShop();
  shop.setNetwork(false);
  await send("I cancel my order");
  void world.time.sleep(2_000).then(() => shop.setNetwork(true));
  const certifiedWhenRetired = await retire(() => engine.storedAt(shop.address).certified);
  assert.equal(certifiedWhenRetired, 2);
});

/** Sends a post that stays uncertified, reports the progress that `progressOf` returns for it, and retires. */
async function retireAt(progressOf) {
  const { shop, engine, endpoint, send, retire } = await customerAndShop();
  shop.setNetwork(false);
  await send("I cancel my order");
  const [post] = endpoint.state.posts;
  const signed = { stage: "stored", signedBy: [engine.address, shop.address] };
  engine.emit({ ...post, ...signed, ...progressOf(engine.address), content: JSON.stringify(post.content) });
  return retire();
}

test("retireDevice() does not warn about a post whose author's vote is published", async () => {
  await assert.doesNotReject(retireAt((own) => ({ storedBy: [own] })));
});

test("retireDevice() warns about a post without its author's vote, even if the others could form a quorum", async () => {
  const retired = retireAt(() => ({ storedBy: [], votesNeeded: 1 }));
  await assert.rejects(retired, WARNING);
});

const OBSTACLES = {
  "a limit": () => ({ kind: "limit", category: "storage", retryAt: Number.MAX_SAFE_INTEGER }),
  "a recovery": (address) => ({ kind: "conversation", address, state: "unavailable", detail: "restored" }),
};

for (const [obstacle, eventFor] of Object.entries(OBSTACLES)) {
  test(`retireDevice() warns once if ${obstacle} holds back this device's signature or vote`, async (t) => {
    const { shop, engine, retire } = await customerAndShop();
    engine.emit(eventFor(shop.address));
    t.mock.method(OPERATIONS, "drain", () => true);
    await assert.rejects(retire(), WARNING);
    await retire();
  });

  test(`retireDevice() does not warn about ${obstacle} that holds nothing back`, async () => {
    const { shop, engine, retire } = await customerAndShop();
    engine.emit(eventFor(shop.address));
    await retire();
  });
}
