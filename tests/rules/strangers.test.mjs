// @ts-nocheck
// Tests that strangers, who can start any number of conversations with a user, cannot crowd out the user's known
// contacts. The tests use the simulated year's `World`.

import assert from "node:assert/strict";
import { test } from "node:test";
import { conversation, conversations } from "../../web-client/ts/app/conversations.ts";
import { showUnseenPosts } from "../../web-client/ts/notifications/unseen_posts.ts";
import { SOON_MS } from "../support/year/checkers.mjs";
import { Engine } from "../support/year/engine.mjs";
import { createIdentity, seedCrypto } from "../support/year/identity.mjs";
import { Process } from "../support/year/process.mjs";
import { SECOND } from "../support/year/scheduler.mjs";
import { World } from "../support/year/world.mjs";

/**
 * Sets up Ann with one message from Ben, a known contact, followed by one from each of a stranger's `count` devices.
 * Each device sends its index as the text. If `inGroups` is set, it sends to a group that also includes Ben.
 */
async function flooded(count, { inGroups = false } = {}) {
  const world = new World({ seed: 1, asksAboutNewDevices: false }, { checkers: {} });
  seedCrypto((bound) => world.time.draw(bound));
  world.limits = { ...world.limits, strangerBytes: Infinity };
  const open = (...names) => new Process(new Engine(world, createIdentity(...names))).endpoint;
  const done = async (work) => (await Promise.all([work, world.pass(SOON_MS)]))[0];
  const ann = open("ann");
  const ben = open("ben");
  await done(ann.accept(ben.address));
  await done(conversation(ben, ann.address).send("hello"));
  const devices = Array.from({ length: count }, (_, at) => open(`device-${at}`, "user:eve"));
  for (const [at, device] of devices.entries())
    await done(conversation(device, inGroups ? `group:ann,ben,${device.name}` : ann.address).send(`${at}`));
  return { world, done, ann, ben, devices };
}

const textsIn = (list) => list.conversations.map(({ last }) => last.text);

test("invitations from 26 devices of a stranger do not push a known contact off the first page", async () => {
  const { done, ann } = await flooded(26);
  const newestFirst = Array.from({ length: 26 }, (_, at) => `${25 - at}`);
  const page = await done(conversations(ann, { limit: 25 }).load());
  assert.deepEqual(textsIn(page), ["hello", ...newestFirst.slice(0, 25)]);
  assert.equal(page.invitations, 26);
  const longer = conversations(ann, { limit: 50 });
  const lengths = new Set();
  longer.subscribe((list) => lengths.add(list.conversations.length));
  assert.deepEqual(textsIn(await done(longer.load())), ["hello", ...newestFirst]);
  assert.deepEqual([...lengths], [26, 27], "no line leaves while the list grows");
});

test("the list loads and updates a known contact's entry without waiting for strangers' entries", async (t) => {
  const { world, ann, ben } = await flooded(26);
  const { registry, process } = world.ownerOf(ann);
  const lookups = t.mock.method(registry, "lookUp", () => new Promise(() => undefined)).mock;
  const calls = t.mock.method(process, "call").mock;
  const countReads = () => calls.calls.filter((call) => call.arguments[0] === "history").length;
  const list = conversations(ann, { limit: 25 });
  let costs;
  list.subscribe(({ isLoading }) => isLoading || (costs ??= [countReads(), lookups.callCount()]));
  await world.pass(SECOND);
  void conversation(ben, ann.address).send("news");
  await world.pass(SECOND);
  const early = textsIn(list.get());
  await world.pass(SOON_MS);
  assert.deepEqual([costs, early], [[1, 0], ["news"]]);
});

test("an accepted invitation moves up the list and appears exactly once in every snapshot", async () => {
  const { done, ann, devices } = await flooded(1);
  const list = conversations(ann);
  await done(list.load());
  const orders = new Set();
  list.subscribe((snapshot) => orders.add(textsIn(snapshot).join()));
  await done(ann.accept(devices[0].address));
  assert.deepEqual([...orders], ["hello,0", "0,hello"]);
});

test("a conversation list that contains only invitations is never shown as empty", async () => {
  const { done, ann, ben } = await flooded(1);
  await done(ann.forget(ben.address));
  const shown = new Set();
  await done(conversations(ann).subscribe((list) => list.isLoading || shown.add(textsIn(list).join())));
  assert.deepEqual([...shown], ["0"]);
});

test("a known agent's replies in a stranger's groups do not displace other notifications", async () => {
  const { done, ann, ben, devices } = await flooded(8, { inGroups: true });
  for (const [at, { name }] of devices.entries())
    await done(conversation(ben, `group:ann,${name}`).send(`reply ${at}`));
  let shown;
  await done(showUnseenPosts(ann, async ({ posts }) => (shown = [...posts.keys()])));
  assert.deepEqual(
    shown.map(({ content }) => content[0].text),
    ["hello", ...[1, 2, 3, 4, 5, 6, 7].map((at) => `reply ${at}`)],
  );
});
