// Tests which events make the store owner read a conversation again, or cache its posts.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Log } from "../rules/log/log.ts";
import { OwnedStore } from "../store/owned_store.ts";
import { ViewServer } from "./view_server.ts";

const BEN = "agent:ben";
const QUERY = { id: "id", serial: 1, kind: "conversation", address: BEN, move: "stay", pageSize: 10 };
const RESULTS = {
  conversations: [{ address: BEN, posts: 1 }],
  history: '{"end":[0],"from":[0],"next":[0]}\n{"members":[]}',
};

/**
 * Returns a server with a view of Ben's conversation. `readsAfter` emits an event, and resolves with the number of
 * histories that it causes to be read.
 */
async function watched(isLazy = false) {
  const watchers = new Set();
  let onCommit;
  let reads = 0;
  const engine = {
    closed: new Promise(() => undefined),
    async call(operation) {
      if (operation === "history") reads += 1;
      return RESULTS[operation] ?? [];
    },
    state: () => ({ connection: {}, posts: [], previews: [] }),
    watch: (watcher) => watchers.add(watcher),
    watchCommits: (listener) => (onCommit = listener),
  };
  const store = new OwnedStore({ address: "agent:ann", isLazy, log: new Log({}) }, Promise.resolve(engine));
  await store.opened;
  const server = new ViewServer(store, { suspensions: { isStoredAsSuspended: async () => false } });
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
