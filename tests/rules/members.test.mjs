// @ts-nocheck
// Tests how a view reports a member who has switched devices or is not registered, and how it handles a link meant for
// another user. It uses the `World` of the year-long simulation.

import assert from "node:assert/strict";
import { test } from "node:test";
import { addressWith } from "../../web-client/ts/app/address_with.ts";
import { conversation, conversations } from "../../web-client/ts/app/conversations.ts";
import { SOON_MS } from "../support/year/checkers.mjs";
import { Engine, OPERATIONS } from "../support/year/engine.mjs";
import { createIdentity, seedCrypto } from "../support/year/identity.mjs";
import { Process } from "../support/year/process.mjs";
import { DAY, HOUR, MINUTE, SECOND } from "../support/year/scheduler.mjs";
import { World } from "../support/year/world.mjs";
import { internalsOf } from "../../web-client/ts/endpoint/internals.ts";

function bensPage() {
  const world = new World({ seed: 1, asksAboutNewDevices: false }, { checkers: {} });
  seedCrypto((bound) => world.time.draw(bound));
  const open = (...names) => new Process(new Engine(world, createIdentity(...names))).endpoint;
  const done = async (work) => (await Promise.all([work, world.pass(SOON_MS)]))[0];
  const ben = open("pc", "user:ben");
  async function show(address) {
    const view = conversation(ben, address);
    await done(view.subscribe(() => undefined));
    return view;
  }
  return { world, open, done, ben, show };
}

const movesIn = (view) => view.get().members.flatMap(({ movedTo }) => movedTo?.agent ?? []);

test("while a first post is pending, a view reports a device switch until the old device returns", async (t) => {
  const { world, open, done, ben, show } = bensPage();
  const phone = open("phone", "user:ann");
  await done(phone.close());
  const view = await show(await done(addressWith(ben, ["user:ann"])));
  await done(view.send("hello"));
  assert.deepEqual(movesIn(view), []);
  const laptop = open("laptop", "user:ann");
  await world.pass(5 * MINUTE);
  assert.deepEqual(movesIn(view), [laptop.address]);

  const lookups = t.mock.method(world.ownerOf(ben).registry, "lookUp").mock;
  await world.pass(DAY);
  assert.ok(lookups.callCount() <= 40, `${lookups.callCount()} lookups in a day`);
  await done(new Process(world.engines.get(phone.address)));
  assert.deepEqual([view.get().rows[0].status, movesIn(view)], ["certified", []]);
});

/** Returns a view in which Ben's first post is pending because Ann's phone is offline. */
async function waitingPage() {
  const page = bensPage();
  const phone = page.open("phone", "user:ann");
  await page.done(phone.close());
  const view = await page.show(phone.address);
  await page.done(view.send("hello"));
  return { ...page, view };
}

test("a device switch is detected within a quarter of the time that the first post has been pending", async () => {
  for (const waitedMs of [12 * MINUTE, 16 * MINUTE, 20 * MINUTE]) {
    const { world, open, view } = await waitingPage();
    await world.pass(waitedMs - SOON_MS);
    const laptop = open("laptop", "user:ann");
    await world.pass(waitedMs / 4 + SOON_MS);
    assert.deepEqual(movesIn(view), [laptop.address]);
  }
});

test("a view detects a device switch on reconnecting, without a lookup for every reconnection", async (t) => {
  const { world, open, ben, view } = await waitingPage();
  const engine = world.engines.get(ben.address);
  engine.setNetwork(false);
  await world.pass(DAY);
  const laptop = open("laptop", "user:ann");
  const lookups = t.mock.method(world.ownerOf(ben).registry, "lookUp").mock;
  for (const hasNetwork of [true, false, true, false, true]) {
    engine.setNetwork(hasNetwork);
    await world.pass(5 * SECOND);
  }
  assert.deepEqual([movesIn(view), lookups.callCount()], [[laptop.address], 1]);
});

test("an established conversation reports a device switch only after a post has waited an hour", async (t) => {
  const { world, open, done, ben, show } = bensPage();
  const laptop = open("laptop", "user:ann");
  const view = await show(laptop.address);
  await done(view.send("hello"));
  await done(laptop.close());
  const phone = open("phone", "user:ann");
  await world.pass(DAY);
  assert.deepEqual(movesIn(view), []);
  // The simulated engine does not report when a wait began, so add `since` here.
  const { waitingFor: awaited } = ben;
  const since = world.time.now;
  t.mock.method(ben, "waitingFor", async (address) => ({ ...(await awaited(address)), since }));
  await done(view.send("still there?"));
  await world.pass(50 * MINUTE);
  assert.deepEqual(movesIn(view), []);
  await world.pass(HOUR);
  assert.deepEqual(movesIn(view), [phone.address]);

  await done(conversation(ben, phone.address).send("here?"));
  const lines = (await done(conversations(ben).load())).conversations;
  const marks = lines.map(({ last, hasSwitchedDevice }) => `${last.text} ${hasSwitchedDevice}`);
  assert.deepEqual(marks, ["here? false", "still there? true"]);
});

test("a view lists an unregistered agent once online, and stops polling after the agent registers", async (t) => {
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

test("a link to someone else's group fails with `user-not-in-group` and creates no conversation", async () => {
  const { open, done, ben, show } = bensPage();
  const view = await show(`group:${open("laptop", "user:ann").name},${open("bank").name}`);
  assert.equal(view.get().error?.code, "user-not-in-group");
  await done(assert.rejects(view.send("hello"), { code: "user-not-in-group" }));
  assert.deepEqual(await done(ben.conversations()), []);
});

/**
 * Opens a view of the same group on each of `count` devices, and lets the views go idle. The next periodic lookup is
 * due in 12 minutes.
 */
async function quietGroup(count) {
  const page = bensPage();
  const others = Array.from({ length: count - 1 }, (_, index) => page.open(`pc-${index}`, `user:member-${index}`));
  const endpoints = [page.ben, ...others];
  const address = `group:${endpoints.map(({ name }) => name).join(",")}`;
  const views = endpoints.map((endpoint) => conversation(endpoint, address));
  for (const view of views) view.subscribe(() => undefined);
  await page.done(views[0].send("hello"));
  await page.world.pass(20 * MINUTE);
  return { ...page, endpoints, views };
}

/** Delays the responses to a store owner's device lookups until the returned function is called. */
function holdLookups(t, { registry }) {
  const { promise, resolve } = Promise.withResolvers();
  const lookUp = registry.lookUp.bind(registry);
  t.mock.method(registry, "lookUp", (...rest) => promise.then(() => lookUp(...rest)));
  return resolve;
}

const lastRowOf = (view) => view.get().rows.at(-1);

test("after an idle period, a post is stored and shown while both members' lookups are still pending", async (t) => {
  const { world, endpoints, views } = await quietGroup(2);
  for (const endpoint of endpoints) holdLookups(t, world.ownerOf(endpoint));
  void views[0].send("anyone there?");
  // Stay below three seconds, after which a caller stops waiting for a lookup anyway.
  await world.pass(2 * SECOND);
  assert.deepEqual(
    views.map((view) => lastRowOf(view).text),
    ["anyone there?", "anyone there?"],
  );
});

test("a post shown using a stale device list is marked once its device is found to be retired", async (t) => {
  const { world, ben, endpoints, views } = await quietGroup(2);
  const answer = holdLookups(t, world.ownerOf(endpoints[1]));
  void views[0].send("pay to my new account");
  await world.pass(2 * SECOND);
  assert.partialDeepStrictEqual(lastRowOf(views[1]), { text: "pay to my new account", entry: undefined });
  world.registry.retire(ben.address);
  answer();
  await world.pass(SOON_MS);
  assert.partialDeepStrictEqual(lastRowOf(views[1]), { status: "certified", isRetired: true });
});

test("a post checked against a cached device list is marked if it arrived after the retirement", async (t) => {
  const { world, done, ben, views } = await quietGroup(2);
  for (const text of ["honest", "time unknown", "pay to my new account"]) await done(views[0].send(text));
  world.registry.retire(ben.address);
  const retiredAt = world.registry.retiredAt(ben.address);
  const arrivals = { honest: retiredAt, "pay to my new account": retiredAt + 1 };
  const times = new Map(views[1].get().rows.map(({ hash, text }) => [hash, arrivals[text]]));
  t.mock.method(OPERATIONS, "arrivals", (_engine, _address, hashes) => hashes.map((hash) => times.get(hash) ?? 0));
  const warnings = () => views[1].get().rows.flatMap(({ text, isRetired }) => (isRetired ? text : []));
  assert.deepEqual(warnings(), []);
  await world.pass(DAY);
  assert.deepEqual(warnings(), ["pay to my new account"]);
});

test("a suspended agent's new posts are marked, until an open view finds that the suspension is lifted", async () => {
  const { world, open, done, ben } = bensPage();
  const bank = open("bank");
  const list = conversations(ben);
  list.subscribe(() => undefined);
  const view = conversation(ben, bank.address);
  view.subscribe(() => undefined);
  const post = (text) => done(bank.send(ben.address, text, { until: "stored" }));
  const shown = () => ({
    marked: view.get().rows.flatMap(({ text, isRetired }) => (isRetired ? text : [])),
    rows: view.get().rows.length,
    device: view.get().members.find(({ agent }) => agent === bank.address).device,
    isMarkedInList: list.get().conversations[0].last.isRetired,
  });
  await post("honest");
  world.registry.suspended.add(bank.address);
  await world.pass(MINUTE);
  await post("pay to my new account");
  const suspended = { marked: ["pay to my new account"], rows: 2, device: "suspended", isMarkedInList: true };
  assert.deepEqual(shown(), suspended);
  await done(world.engines.get(ben.address).changeOwner(world.ownerOf(ben).process));
  assert.deepEqual(shown(), suspended, "a new store owner reaches the same result");

  world.registry.suspended.clear();
  await world.pass(5 * MINUTE);
  assert.deepEqual(shown(), { marked: [], rows: 2, device: "ok", isMarkedInList: false });
});

test("a post sent before its lookup finishes fails once the recipient is found to be retired", async () => {
  const { world, done, endpoints, views } = await quietGroup(2);
  await done(endpoints[1].close());
  world.registry.retire(endpoints[1].address);
  void views[0].send("too late");
  await world.pass(5 * SECOND);
  assert.deepEqual([lastRowOf(views[0]).status, views[0].get().isEnded], ["failed", true]);
  await done(assert.rejects(views[0].send("refused"), { code: "certification-unavailable" }));
});

test("a post's author learns within seconds that the device it waits for has just been retired", async (t) => {
  const { world, ben, endpoints, views } = await quietGroup(3);
  await Promise.all([views[0].send("refreshes the device lists"), world.pass(5 * SECOND)]);
  await Promise.all([endpoints[1].close(), world.pass(5 * SECOND)]);
  world.registry.retire(endpoints[1].address);
  const lookups = [ben, endpoints[2]].map((one) => t.mock.method(world.ownerOf(one).registry, "lookUp").mock);
  void views[0].send("too late");
  await world.pass(10 * SECOND);
  assert.deepEqual([lastRowOf(views[0]).status, views[0].get().isEnded], ["failed", true]);
  assert.deepEqual(
    lookups.map(({ calls }) => calls.map((call) => call.arguments[0])),
    [[endpoints[1].address], []],
  );
});

test("a link to a conversation of the user's retired device reports that device among the members", async () => {
  const { world, open, show } = bensPage();
  const old = open("old", "user:ben");
  const ann = open("laptop", "user:ann");
  world.registry.retire(old.address);
  const { error, members } = (await show(`group:${old.name},${ann.name}`)).get();
  assert.match(`${error.code} ${error.message}`, /^not-a-member .*retired/);
  assert.equal(members.find(({ agent }) => agent === old.address)?.device, "retired");
});

test("after an idle period, a post's author looks up all members, but readers look up only the author", async (t) => {
  const { world, done, endpoints, views } = await quietGroup(3);
  const lookups = endpoints.map((one) => t.mock.method(world.ownerOf(one).registry, "lookUp").mock);
  await done(views[0].send("again"));
  for (const view of views) assert.partialDeepStrictEqual(lastRowOf(view), { text: "again", status: "certified" });
  assert.deepEqual(
    lookups.map((mock) => mock.callCount()),
    [2, 1, 1],
  );
});

test("incoming posts neither postpone nor repeat the periodic lookup of an inactive member", async (t) => {
  const { world, done, endpoints, views } = await quietGroup(3);
  const [, reader, silent] = endpoints;
  const { mock } = t.mock.method(world.ownerOf(reader).registry, "lookUp");
  for (let passedMs = 0; passedMs < 20 * MINUTE; passedMs += SOON_MS) await done(views[0].send("more"));
  assert.equal(mock.calls.filter((call) => call.arguments[0] === silent.address).length, 1);
});

test("send() looks up the members after a system sleep that paused the monotonic clock", async (t) => {
  const { world, done, ben, views } = await quietGroup(2);
  await done(views[0].send("good night"));
  t.mock.method(internalsOf(ben).clock, "now", () => world.time.now + DAY);
  const { mock } = t.mock.method(world.ownerOf(ben).registry, "lookUp");
  await Promise.all([views[0].send("good morning"), world.pass(SECOND)]);
  assert.equal(mock.callCount(), 1);
});

test("a post checked against a stale device list during an outage is rechecked with backoff", async (t) => {
  const { world, done, ben, endpoints, views } = await quietGroup(2);
  await world.pass(3 * DAY);
  world.registry.isDown = true;
  await done(views[0].send("pay to my new account"));
  world.registry.retire(ben.address);
  const { mock } = t.mock.method(world.ownerOf(endpoints[1]).registry, "lookUp");
  await world.pass(HOUR);
  assert.ok(mock.callCount() <= 20, `${mock.callCount()} lookups in an hour`);
  assert.partialDeepStrictEqual(lastRowOf(views[1]), { status: "certified", isRetired: false });
  world.registry.isDown = false;
  await world.pass(6 * MINUTE);
  assert.equal(lastRowOf(views[1]).isRetired, true);
});

test("an initial lookup that failed hours ago does not delay a send after reconnecting", async (t) => {
  const { world, open, done, ben, show } = bensPage();
  const { address } = open("laptop", "user:ann");
  await done(conversation(ben, address).send("hello"));
  world.registry.isDown = true;
  const view = await show(address);
  world.registry.isDown = false;
  await world.pass(5 * HOUR);
  holdLookups(t, world.ownerOf(ben));
  for (const hasNetwork of [false, true]) await done(world.engines.get(ben.address).setNetwork(hasNetwork));
  void view.send("still there?");
  await world.pass(2 * SECOND);
  assert.equal(lastRowOf(view).text, "still there?");
});
