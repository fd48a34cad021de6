// Tests what makes the store owner read a conversation, cache its posts and check their authors.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { Log } from "../rules/log/log.ts";
import { OwnedStore } from "../store/owned_store.ts";
import { ViewServer } from "./view_server.ts";

const BEN = "agent:ben";
const QUERY = { id: "id", serial: 1, kind: "conversation", address: BEN, move: "stay", pageSize: 10 };
const RESULTS = {
  conversations: [{ address: BEN, posts: 1 }],
  history: '{"end":[0],"from":[0],"next":[0]}\n{"members":[]}',
};

const USERS = { suspensions: { isStoredAsSuspended: async () => false } };
const PARTS = {
  outbox: { listeners: new Set(), load: () => undefined, postsIn: () => [] },
  keeper: { listeners: new Set(), findUnsaved: () => ({}) },
};
const IDLE_ENGINE = {
  refusals: { listeners: new Set() },
  closed: new Promise(() => undefined),
  call: async () => [],
  state: () => ({ connection: {}, posts: [], previews: [] }),
  watch: () => undefined,
  watchCommits: () => undefined,
};

/** Returns the engine's page of `limit` of Ann's own posts from `position`, in a history of ten. */
function historyPage(position, limit) {
  const payload = Buffer.from('{"agentId":"id","agentName":"ann"}').toString("base64url");
  const action = { postIntentHash: "hash", postIntent: { authorAgentId: "id", content: [] } };
  const record = {
    kind: "certified_record",
    actionCertifiedRecord: { recordCore: { action }, actionCertificate: { signatures: [] } },
    durabilityCertificate: { votes: [] },
  };
  const header = { end: [10, 0], from: [position, 0], next: [position + limit, 0] };
  const lines = [header, { members: [{ payload, signatures: [{}] }] }, ...Array(limit).fill(record)];
  return lines.map((line) => JSON.stringify(line)).join("\n");
}

/**
 * Returns a server with a view of Ben's conversation. `readsAfter` emits an event, and resolves with the number of
 * histories that it causes to be read.
 */
async function watched(isLazy = false) {
  const watchers = new Set();
  let onCommit;
  let reads = 0;
  const engine = {
    ...IDLE_ENGINE,
    async call(operation) {
      if (operation === "history") reads += 1;
      return RESULTS[operation] ?? [];
    },
    watch: (watcher) => watchers.add(watcher),
    watchCommits: (listener) => (onCommit = listener),
  };
  const store = new OwnedStore({ address: "agent:ann", isLazy, log: new Log({}) }, Promise.resolve(engine));
  await store.opened;
  const server = new ViewServer(store, USERS, PARTS);
  const stop = server.watch(QUERY, ({ failure }) => assert.ifError(failure));
  await server.whenCurrent();
  const readsAfter = async (event) => {
    reads = 0;
    if ("stored" in event) onCommit(event);
    else for (const watcher of watchers) watcher([event]);
    await server.whenCurrent();
    return reads;
  };
  return { server, stop, readsAfter };
}

const record = (address) => ({ address, stored: "record", position: 0 });

test("a view is read again only for an event of its own conversation", async () => {
  const { readsAfter } = await watched();
  assert.equal(await readsAfter({ kind: "preview", address: "agent:cem" }), 0);
  assert.equal(await readsAfter({ kind: "preview", address: BEN }), 1);
});

test("a forgotten conversation is read again, but one that a Durable Object has evicted is not", async () => {
  const readsAfterUnload = async (isLazy) => (await watched(isLazy)).readsAfter({ kind: "unloaded", address: BEN });
  assert.deepEqual([await readsAfterUnload(false), await readsAfterUnload(true)], [1, 0]);
});

test("without a watch, a commit causes no read and caches no new conversation", async () => {
  const { server, stop, readsAfter } = await watched();
  stop();
  assert.deepEqual([await readsAfter(record(BEN)), await readsAfter(record("agent:cem"))], [0, 0]);
  assert.equal((await server.verified).loader.cache.has("agent:cem"), false);
});

test("once the engine has started, only the posts that can still change are verified again", async () => {
  const reads = [];
  const call = async (reader, operation, [, query]) => {
    if (operation === "conversations") return [{ address: BEN, posts: 10 }];
    if (operation !== "history") return operation === "readValue" ? null : [];
    const { start, limit } = JSON.parse(query);
    reads.push([reader, start.position, limit]);
    return historyPage(start.position, limit);
  };
  const early = { posts: [[BEN, 10]], read: ([operation, args]) => call("early", operation, args) };
  const opening = Promise.withResolvers();
  const store = new OwnedStore({ address: "agent:ann", log: new Log({}) }, opening.promise, undefined, early);
  const server = new ViewServer(store, USERS, PARTS);
  server.watch({ ...QUERY, acceptsUnverified: true }, ({ failure }) => assert.ifError(failure));
  await server.whenCurrent();
  opening.resolve({ ...IDLE_ENGINE, call: (operation, args) => call("engine", operation, args) });
  await store.opened;
  await server.whenCurrent();
  assert.deepEqual(reads, [
    ["early", 0, 10],
    ["engine", 6, 4],
  ]);
});

test("a group's authors are checked concurrently, each from the newest post until one passes", async () => {
  const store = new OwnedStore({ address: "agent:ann", log: new Log({}) }, Promise.resolve(IDLE_ENGINE));
  const asked = [];
  const answer = Promise.withResolvers();
  async function checkDevice(_, { hash }) {
    asked.push(hash);
    await answer.promise;
    return { device: hash === "ben 3" ? "suspended" : "ok" };
  }
  const posts = ["ben 1", "cem 1", "ben 2", "cem 2", "ben 3"].map((hash, position) => ({
    author: `agent:${hash.slice(0, 3)}`,
    hash,
    position,
  }));
  const { members } = new ViewServer(store, { ...USERS, checker: { checkDevice } }, PARTS);
  const checking = members.checkAuthors("group:ann,ben,cem", posts);
  await setImmediate();
  assert.deepEqual(asked, ["ben 3", "cem 2"]);
  answer.resolve();
  assert.deepEqual([[...(await checking)], asked.slice(2)], [[[posts[4], "suspended"]], ["ben 2"]]);
});
