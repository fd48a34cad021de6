// @ts-nocheck
// Tests blocked invitations, hidden groups and muted groups in views, lists and notifications. The tests use the
// simulated year's `World`.

import assert from "node:assert/strict";
import { test } from "node:test";
import { conversation, conversations } from "../../web-client/ts/app/conversations.ts";
import { showUnseenPosts } from "../../web-client/ts/notifications/unseen_posts.ts";
import { SOON_MS } from "../support/year/checkers.mjs";
import { Engine } from "../support/year/engine.mjs";
import { createIdentity, seedCrypto } from "../support/year/identity.mjs";
import { Process } from "../support/year/process.mjs";
import { World } from "../support/year/world.mjs";

/** Sets up a group that Eve, a stranger to Ann, has started with Ann and Ben. Ann shows the group and her list. */
async function invited() {
  const world = new World({ seed: 1, asksAboutNewDevices: false }, { checkers: {} });
  seedCrypto((bound) => world.time.draw(bound));
  const open = (...names) => new Process(new Engine(world, createIdentity(...names))).endpoint;
  const done = async (work) => (await Promise.all([work, world.pass(SOON_MS)]))[0];
  const ann = open("ann");
  const ben = open("ben");
  const eve = open("pc", "user:eve");
  const group = `group:${[ann.name, ben.name, eve.name].sort()}`;
  await done(ann.accept(ben.address));
  await done(conversation(eve, group).send("join us"));
  const watch = async (live) => (await done(live.subscribe(() => undefined)), live);
  const newTab = () => new Process(world.engines.get(ann.address)).endpoint;
  /** Returns the texts that a push would notify Ann of, and whether it would show the generic notification. */
  async function notified() {
    let unseen;
    await done(showUnseenPosts(ann, async (found) => (unseen = found)));
    return [Array.from(unseen.posts.keys(), ({ content }) => content[0].text), unseen.hasOthers];
  }
  const view = await watch(conversation(ann, group));
  return {
    world,
    done,
    open,
    watch,
    newTab,
    notified,
    ann,
    ben,
    eve,
    group,
    view,
    list: await watch(conversations(ann)),
  };
}

const textsIn = (view) => view.get().rows.map(({ text }) => text);

test("a blocked group invitation leaves the list and the notifications, until its sender is unblocked", async () => {
  const { done, notified, ann, ben, eve, group, view, list } = await invited();
  await done(conversation(ben, group).send("who is this?"));
  await done(view.block());
  assert.partialDeepStrictEqual(view.get(), { isBlocked: true, isHidden: true, isMuted: false, unread: 0 });
  assert.deepEqual([textsIn(view), list.get().conversations, list.get().hidden], [[], [], []]);
  assert.deepEqual(await notified(), [[], false]);
  await done(assert.rejects(view.send("go away"), { code: "blocked" }));

  await done(conversation(ann, eve.address).accept());
  assert.deepEqual([textsIn(view), view.get().isBlocked], [["join us", "who is this?"], false]);
  assert.equal(list.get().invitations, 1);
  await done(view.block());
  assert.equal(view.get().isHidden, true);
});

test("a hidden group is signed, but raises no badge or notification in any tab", async () => {
  const { done, watch, newTab, notified, ben, group, view, list } = await invited();
  const otherList = await watch(conversations(newTab()));
  await done(view.accept());
  await done(view.hide());
  await done(conversation(ben, group).send("anyone?"));
  assert.equal((await done(ben.conversations())).find(({ address }) => address === group).posts, 2);
  const hidden = [{ address: group, sharedAddress: group, members: ["agent:ben", "user:eve"] }];
  for (const shown of [list.get(), otherList.get()])
    assert.deepEqual([shown.conversations, shown.hidden], [[], hidden]);
  assert.partialDeepStrictEqual(view.get(), { isHidden: true, isBlocked: false, unread: 0 });
  assert.deepEqual(await notified(), [[], false]);
});

test("posts that arrive in a hidden group are neither marked as read nor listed in a later post's context", async () => {
  const { done, watch, ben, group, view, list } = await invited();
  await done(view.accept());
  await done(view.markRead());
  await done(view.hide());
  await done(conversation(ben, group).send("pay me 500?"));
  const rowsWhileHidden = view.get().rows;
  await done(view.markRead());
  await done(view.markRead(await done(Array.fromAsync(view.scan()))));
  await done(assert.rejects(view.send("yes"), { code: "blocked" }));

  await done(view.unhide());
  assert.deepEqual([textsIn(view), list.get().conversations[0].unread], [["join us", "pay me 500?"], 1]);
  await done(view.send("yes", { shown: rowsWhileHidden }));
  const answer = (await watch(conversation(ben, group))).get().rows.at(-1);
  assert.deepEqual([answer.text, answer.marks.length], ["yes", 1]);
});

test("`hide` and `unhide` resolve once the view has changed", async () => {
  const { done, view } = await invited();
  const isHiddenAfter = (choice) => done(choice.then(() => view.get().isHidden));
  assert.deepEqual([await isHiddenAfter(view.hide()), await isHiddenAfter(view.unhide())], [true, false]);
});

test("a hidden group reports that it has stopped signing because a quota is used up", async () => {
  const { world, done, ann, group, view } = await invited();
  await done(view.hide());
  await done(world.engines.get(ann.address).storedAt(group).forceOverQuota(true));
  assert.partialDeepStrictEqual(view.get(), { isHidden: true, isFull: true });
});

test("a hidden invitation is not counted, and only a group that has started can be hidden", async () => {
  const { done, open, ann, ben, view, list } = await invited();
  assert.equal(list.get().invitations, 1);
  await done(view.hide());
  assert.equal(list.get().invitations, 0);
  await done(assert.rejects(conversation(ann, ben.address).hide(), { code: "invalid-address" }));
  await done(assert.rejects(conversation(ann, `group:ben,${open("cem").name}`).hide(), { code: "not-found" }));
});

test("blocking any device of a member mutes the group, and unmuting lasts and keeps the block", async () => {
  const { done, open, watch, newTab, ann, eve, group, view } = await invited();
  await done(view.accept());
  assert.equal(view.get().isMuted, false);
  await done(ann.block(open("phone", "user:eve").address));
  assert.partialDeepStrictEqual(view.get(), { isMuted: true, isBlocked: false, isHidden: false });
  await done(view.unmute());
  const later = await watch(conversation(newTab(), group));
  assert.deepEqual([view.get().isMuted, later.get().isMuted], [false, false]);
  assert.equal((await done(conversation(ann, eve.address).load())).isBlocked, true);
});
