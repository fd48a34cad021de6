// @ts-nocheck
// What a view says of a member who has moved or does not exist, and of somebody else's link. It runs in the world of the simulated year.

import assert from "node:assert/strict";
import { test } from "node:test";
import { addressWith } from "../../web-client/ts/app/address_with.ts";
import { conversation, conversations } from "../../web-client/ts/app/conversations.ts";
import { SOON } from "../support/year/checkers.mjs";
import { Engine } from "../support/year/engine.mjs";
import { identityOf, seedCrypto } from "../support/year/identity.mjs";
import { Process } from "../support/year/process.mjs";
import { DAY, HOUR, MINUTE, SECOND } from "../support/year/scheduler.mjs";
import { World } from "../support/year/world.mjs";

function bensPage() {
  const world = new World({ seed: 1, asksAboutNewDevices: false }, { checkers: {} });
  seedCrypto((bound) => world.time.draw(bound));
  const open = (...names) => new Process(new Engine(world, identityOf(...names))).endpoint;
  const done = async (work) => (await Promise.all([work, world.pass(SOON)]))[0];
  const ben = open("pc", "user:ben");
  async function show(address) {
    const view = conversation(ben, address);
    await done(view.subscribe(() => undefined));
    return view;
  }
  return { world, open, done, ben, show };
}

const movesIn = (view) => view.get().members.flatMap(({ movedTo }) => movedTo?.agent ?? []);

test("an open view learns that its first post waits for a device whose user has moved, until she returns", async (t) => {
  const { world, open, done, ben, show } = bensPage();
  const phone = open("phone", "user:ann");
  await done(phone.close());
  const view = await show(await done(addressWith(ben, ["user:ann"])));
  await done(view.send("hello"));
  assert.deepEqual(movesIn(view), []);
  const laptop = open("laptop", "user:ann");
  await world.pass(5 * MINUTE);
  assert.deepEqual(movesIn(view), [laptop.address]);

  const lookups = t.mock.method(ben.userRegistry, "lookUp").mock;
  await world.pass(DAY);
  assert.ok(lookups.callCount() <= 40, `${lookups.callCount()} lookups in a day`);
  await done(new Process(world.engines.get(phone.address)));
  assert.deepEqual([view.get().rows[0].status, movesIn(view)], ["certified", []]);
});

/** Ben's first post waits for Ann's closed phone. */
async function waitingPage() {
  const page = bensPage();
  const phone = page.open("phone", "user:ann");
  await page.done(phone.close());
  const view = await page.show(phone.address);
  await page.done(view.send("hello"));
  return { ...page, view };
}

test("while a first post waits, a move is noticed within a quarter of that wait", async () => {
  for (const waitedMs of [12 * MINUTE, 16 * MINUTE, 20 * MINUTE]) {
    const { world, open, view } = await waitingPage();
    await world.pass(waitedMs - SOON);
    const laptop = open("laptop", "user:ann");
    await world.pass(waitedMs / 4 + SOON);
    assert.deepEqual(movesIn(view), [laptop.address]);
  }
});

test("a waiting view learns of a move as soon as it is online again, but does not ask at each reconnection", async (t) => {
  const { world, open, ben, view } = await waitingPage();
  const engine = world.engines.get(ben.address);
  engine.setNetwork(false);
  await world.pass(DAY);
  const laptop = open("laptop", "user:ann");
  const lookups = t.mock.method(ben.userRegistry, "lookUp").mock;
  for (const hasNetwork of [true, false, true, false, true]) {
    engine.setNetwork(hasNetwork);
    await world.pass(5 * SECOND);
  }
  assert.deepEqual([movesIn(view), lookups.callCount()], [[laptop.address], 1]);
});

test("in a conversation that has begun, a glance at a phone is no move until a post has waited for an hour", async (t) => {
  const { world, open, done, ben, show } = bensPage();
  const laptop = open("laptop", "user:ann");
  const view = await show(laptop.address);
  await done(view.send("hello"));
  await done(laptop.close());
  const phone = open("phone", "user:ann");
  await world.pass(DAY);
  assert.deepEqual(movesIn(view), []);
  // The simulated engine dates no wait.
  const { awaited } = ben;
  const since = world.time.now;
  t.mock.method(ben, "awaited", async (address) => ({ ...(await awaited(address)), since }));
  await done(view.send("still there?"));
  await world.pass(50 * MINUTE);
  assert.deepEqual(movesIn(view), []);
  await world.pass(HOUR);
  assert.deepEqual(movesIn(view), [phone.address]);

  await done(conversation(ben, phone.address).send("here?"));
  const lines = (await done(conversations(ben).load())).conversations;
  const marks = lines.map(({ last, hasEarlierDevice }) => `${last.text} ${hasEarlierDevice}`);
  assert.deepEqual(marks, ["here? false", "still there? true"]);
});

test("a view names an unregistered agent before any post, but not offline, and notices its registration", async (t) => {
  const { world, open, ben, show } = bensPage();
  const engine = world.engines.get(ben.address);
  open("clerk");
  engine.setNetwork(false);
  const view = await show(`group:clerk,bank,${ben.name}`);
  assert.deepEqual(view.get().unregistered, []);
  await world.pass(HOUR);
  engine.setNetwork(true);
  await world.pass(5 * SECOND);
  assert.deepEqual(view.get().unregistered, ["agent:bank"]);

  await world.pass(6 * MINUTE);
  const lookups = t.mock.method(ben, "isRegistered").mock;
  await world.pass(HOUR);
  assert.ok(lookups.callCount() <= 13, `${lookups.callCount()} lookups in an hour`);
  open("bank");
  await world.pass(6 * MINUTE);
  assert.deepEqual(view.get().unregistered, []);
  lookups.resetCalls();
  await world.pass(HOUR);
  assert.equal(lookups.callCount(), 0);
});

test("somebody else's link is refused before any post, and begins no larger group", async () => {
  const { open, done, ben, show } = bensPage();
  const view = await show(`group:${open("laptop", "user:ann").name},${open("bank").name}`);
  assert.equal(view.get().error?.code, "foreign-group");
  await done(assert.rejects(view.send("hello"), { code: "foreign-group" }));
  assert.deepEqual(await done(ben.conversations()), []);
});
