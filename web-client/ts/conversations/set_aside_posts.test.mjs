// Tests the limit on the stored hashes of set-aside posts, and when they are pruned.

import assert from "node:assert/strict";
import { test } from "node:test";
import { SetAsidePosts } from "./set_aside_posts.ts";

const BEN = "agent:ben";

/** Returns a `SetAsidePosts` over a store with the `stored` hashes, in which Ben has the `pending` posts. */
function storeWith(stored, pending, settings) {
  const value = { stored };
  const store = {
    ...settings,
    address: "agent:ann",
    state: { posts: pending.map((hash) => ({ address: BEN, author: BEN, hash })), previews: [] },
    values: {
      list: async (prefix) => [[prefix + BEN, value.stored]],
      update: async (_, change) => (value.stored = change(value.stored)),
    },
    listen: () => undefined,
    log: { failureHandler: () => assert.ifError },
  };
  return { posts: new SetAsidePosts(store, () => undefined), value };
}

test("at the limit, the post that was set aside first shows again", async () => {
  const hashes = Array.from({ length: 1_025 }, (_, index) => `post ${index}`);
  const { posts, value } = storeWith(hashes.slice(0, -1), hashes);
  await posts.add(BEN, hashes.at(-1));
  assert.deepEqual(value.stored, hashes.slice(1));
});

test("loading prunes the hashes of finished posts, unless the store is read-only or evicts conversations", async () => {
  for (const [settings, kept] of [
    [{}, ["b"]],
    [{ isReadOnly: true }, ["a", "b"]],
    [{ isLazy: true }, ["a", "b"]],
  ]) {
    const { posts, value } = storeWith(["a", "b"], ["b"], settings);
    await posts.load(BEN);
    assert.deepEqual(value.stored, kept);
  }
});
