// Tests that the catalog stays current, and reads the store only when an event has outdated it.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Catalog } from "./catalog.ts";

const OWN = "agent:own";
const BEN = "agent:ben";
const CEM = "agent:cem";
const record = (address, position) => ({ address, stored: "record", position });

/** Returns a catalog that has read a store with two conversations, of which Cem's is a stranger's. */
async function loaded(t, early) {
  const stored = {
    conversations: [
      { address: BEN, posts: 2 },
      { address: CEM, posts: 1, isFromStranger: true },
    ],
    invitations: [],
    contacts: [],
  };
  const call = t.mock.fn(async (operation) => structuredClone(stored[operation]));
  const changed = [];
  const store = { address: OWN, early, call, values: { list: async () => [] } };
  const catalog = new Catalog(store, (affected) => changed.push(...[BEN, CEM].filter(affected)));
  await catalog.get();
  return { catalog, stored, changed, calls: call.mock };
}

test("a new post raises its conversation's count without reading the store", async (t) => {
  const { catalog, calls } = await loaded(t);
  calls.resetCalls();
  catalog.apply(record(BEN, 2));
  await catalog.get();
  assert.deepEqual([catalog.posts.get(BEN), calls.callCount()], [3, 0]);
});

test("a late signature does not lower the count", async (t) => {
  const { catalog } = await loaded(t);
  catalog.apply(record(BEN, 0));
  assert.equal(catalog.posts.get(BEN), 2);
});

test("posts that are committed during a read survive its older result", async (t) => {
  const { catalog, stored, calls } = await loaded(t);
  calls.mockImplementationOnce(async () => {
    for (const event of [record(BEN, 2), record("agent:new", 0)]) catalog.apply(event);
    return stored.conversations;
  });
  catalog.apply({ kind: "contacts" });
  await catalog.get();
  assert.deepEqual(Object.fromEntries(catalog.posts), { [BEN]: 3, [CEM]: 1, "agent:new": 1 });
});

test("a forgotten conversation is dropped, and is the only one reported as changed", async (t) => {
  const { catalog, stored, changed } = await loaded(t);
  stored.conversations.shift();
  catalog.apply({ kind: "contacts" });
  await catalog.get();
  assert.deepEqual([[...catalog.posts.keys()], changed], [[CEM], [BEN]]);
});

test("a block is reported as a change to every conversation", async (t) => {
  const { catalog, stored, changed } = await loaded(t);
  stored.contacts.push({ agent: BEN, contactStatus: "blocked" });
  catalog.apply({ kind: "contacts" });
  assert.deepEqual([(await catalog.get()).blocked, changed], [[BEN], [BEN, CEM]]);
});

for (const [name, event, isOutdated] of [
  ["the first post of a conversation", record("agent:new", 0), true],
  ["a new invitation", { address: "agent:new", stored: "invitation" }, true],
  ["a choice about a group", { kind: "value", key: "conversations/group/a" }, true],
  ["the user's reply to a stranger", { kind: "post", address: CEM, author: OWN }, true],
  ["a stranger's next post", { kind: "post", address: CEM, author: CEM }, false],
  ["the user's post to a contact", { kind: "post", address: BEN, author: OWN }, false],
  ["a draft", { kind: "value", key: "conversations/draft/a" }, false],
])
  test(`${name} ${isOutdated ? "outdates" : "does not outdate"} the listing`, async (t) => {
    const { catalog } = await loaded(t);
    const before = await catalog.get();
    assert.deepEqual([catalog.apply(event), (await catalog.get()) !== before], [isOutdated, isOutdated]);
  });

test("a failed read is not cached", async (t) => {
  const { catalog, calls } = await loaded(t);
  calls.mockImplementationOnce(() => Promise.reject(new Error("no room")));
  catalog.apply({ kind: "contacts" });
  await assert.rejects(catalog.get(), /no room/);
  assert.deepEqual((await catalog.get()).fromStrangers, new Set([CEM]));
});

test("an unverified store lists what can be read early, without calling the engine", async (t) => {
  const { catalog, calls } = await loaded(t, { posts: [[BEN, 2]] });
  assert.deepEqual([[...catalog.posts], calls.callCount()], [[[BEN, 2]], 0]);
});
