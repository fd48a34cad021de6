// @ts-nocheck
// Tests setting aside another member's uncertified post (decision 0090), in the simulated year's `World`.

import assert from "node:assert/strict";
import { test } from "node:test";
import { conversation, conversations } from "../../web-client/ts/app/conversations.ts";
import { withContext } from "../../web-client/ts/rules/content/post_context.ts";
import { readContext } from "../../web-client/ts/rules/content/read.ts";
import { SET_ASIDE_PREFIX } from "../../web-client/ts/rules/conversation_keys.ts";
import { SOON_MS } from "../support/year/checkers.mjs";
import { unsignedPost } from "../support/year/conversation.mjs";
import { Engine } from "../support/year/engine.mjs";
import { createIdentity } from "../support/year/identity.mjs";
import { Process } from "../support/year/process.mjs";
import { World } from "../support/year/world.mjs";

const postOf = (text, postId = text, at = 1) =>
  unsignedPost("agent:ann", postId, withContext(text, { at, after: null }));
const textsIn = (view) => view.get().rows.map(({ text }) => text);
const NOTHING_CITED = { announced: undefined, meanwhile: undefined, otherPosts: undefined };

/**
 * Sets up a conversation in which Ann has announced "offer" without proposing it, and Ben has read it. The simulation
 * has at most three members, but it lets replies overtake that post, as a group of four does.
 */
async function abandoned(others = ["cem"]) {
  const world = new World({ seed: 1, asksAboutNewDevices: false }, { checkers: {} });
  world.limits = { ...world.limits, rowsPerPage: 50 };
  const done = async (work) => (await Promise.all([work, world.pass(SOON_MS)]))[0];
  const names = ["ann", "ben", ...others];
  const [ann, ben] = names.map((name) => new Process(new Engine(world, createIdentity(name))));
  const address = `group:${names}`;
  const engine = world.engines.get("agent:ben");
  await done(ben.endpoint.accept("agent:ann"));
  await done(conversation(ann.endpoint, address).send("hello"));
  const watch = async (live) => (await done(live.subscribe(() => undefined)), live);
  const view = await watch(conversation(ben.endpoint, address));
  const { topic } = engine.storedAt(view.address);
  const publish = (list, posts) => done((list.push(...posts), topic.sides.forEach((side) => side.syncSoon())));
  const offer = postOf("offer", "offer", world.time.now);
  await publish(topic.notices, [offer]);
  await done(view.markRead());
  return {
    ...{ done, watch, ben, view, offer },
    row: view.get().rows.at(-1),
    announce: (...posts) => publish(topic.notices, posts),
    certify: (...posts) => publish(topic.published, posts),
    newTab: () => watch(conversation(new Process(engine).endpoint, address)),
    stored: () => [...engine.database.keys()].filter((key) => key.startsWith(SET_ASIDE_PREFIX)).length,
    /** Sends a reply, and returns the fields of its context that cite uncertified posts. */
    async reply(from = view, options = {}) {
      await done(from.send("yes", options));
      const { announced, meanwhile, otherPosts } = readContext(topic.published.at(-1).content);
      return { announced, meanwhile, otherPosts };
    },
  };
}

test("a post that is set aside leaves the rows, the list and the wait, and no later post cites it", async () => {
  const { done, watch, ben, view, row, reply } = await abandoned();
  const list = await watch(conversations(ben.endpoint));
  assert.equal(list.get().conversations[0].last.text, "offer");
  assert.deepEqual(await done(view.setAside(row).then(() => textsIn(view))), ["hello"]);
  const [{ last, unread }] = list.get().conversations;
  assert.deepEqual([last.text, unread, view.get().unread], ["hello", 0, 0]);
  assert.ok(view.get().members.every(({ isAwaited }) => !isAwaited));
  assert.deepEqual(await reply(), NOTHING_CITED);
});

test("a post is cited for as long as the user does not set it aside", async () => {
  const { offer, reply } = await abandoned();
  for (let count = 0; count < 2; count++) assert.deepEqual((await reply()).announced, [offer.hash]);
});

test("the choice holds in an open tab, in its earlier draft, and after a reload", async () => {
  const { done, ben, view, row, newTab, reply } = await abandoned();
  const other = await newTab();
  const shown = other.get().rows;
  await done(view.setAside(row));
  assert.deepEqual([textsIn(other), await reply(other, { shown })], [["hello"], NOTHING_CITED]);
  await done(ben.close());
  const reloaded = await newTab();
  const restored = { reachedUpTo: shown[0].entry };
  assert.deepEqual([textsIn(reloaded), await reply(reloaded, restored)], [["hello", "yes"], NOTHING_CITED]);
});

test("a post that is set aside cannot be quoted", async () => {
  const { done, view, row } = await abandoned();
  await done(view.setAside(row));
  await done(assert.rejects(view.send("yes", { replyTo: row }), { code: "invalid-options", message: /set aside/ }));
  assert.deepEqual(textsIn(view), ["hello"]);
});

test("a post that is certified after all returns unread, without a warning, and its hash is deleted", async () => {
  const { done, view, offer, row, announce, certify, stored, reply } = await abandoned();
  await done(view.setAside(row));
  const later = postOf("later");
  await announce(later);
  assert.deepEqual([textsIn(view), stored()], [["hello", "later"], 1]);
  await certify(offer, later);
  assert.partialDeepStrictEqual(view.get().rows[1], { text: "offer", status: "certified", isUnread: true });
  assert.deepEqual([stored(), await reply()], [0, NOTHING_CITED]);
});

test("a different text under the same id is a new post", async () => {
  const { done, view, row, certify, stored, reply } = await abandoned();
  await done(view.setAside(row));
  await certify(postOf("lower offer", "offer"));
  assert.partialDeepStrictEqual(view.get().rows[1], { text: "lower offer", isUnread: true });
  assert.deepEqual([stored(), await reply()], [0, NOTHING_CITED]);
});

test("setting a post aside does not clear the warning about a change that came before", async () => {
  const { done, view, row, certify, reply } = await abandoned();
  await certify(postOf("lower offer"));
  await done(view.setAside(row));
  assert.deepEqual([(await reply()).otherPosts, await reply()], [true, NOTHING_CITED]);
});

test("only another member's uncertified post can be set aside", async () => {
  const { done, view, offer, row, certify, stored, reply } = await abandoned();
  const refuses = (refused, code) => done(assert.rejects(view.setAside(refused), { code }));
  await reply();
  const [hello, own] = view.get().rows;
  await refuses(own, "invalid-options");
  await refuses(row.hash, "invalid-options");
  await refuses(hello, "not-found");
  await certify(offer);
  await refuses(row, "not-found");
  assert.equal(stored(), 0);
});

test("forget() deletes the choice", async () => {
  const { done, ben, view, row, stored } = await abandoned([]);
  await done(view.setAside(row));
  const before = stored();
  await done(ben.endpoint.forget("agent:ann"));
  assert.deepEqual([before, stored()], [1, 0]);
});
