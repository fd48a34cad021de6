// Tests that a tab's copy of a view follows the store owner's, across lost messages and changes of owner.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as settle } from "node:timers/promises";
import { Watch } from "../conversations/watch.ts";
import { ConclaveError } from "../rules/errors.ts";
import { Replica } from "./replica.ts";

/** A fake store owner that serves one view, whose window starts at post 90 and moves by ten posts. */
class Owner {
  posts = [{ key: "a" }];
  failure;
  /** The running watch, if any. */
  watch;
  /** Starts the watch again, as a tab does for a new store owner. */
  restart;
  losesNextMessage = false;
  #hasGap = false;

  watchView(getQuery, onChange) {
    const send = (change) => {
      if (this.losesNextMessage) [this.losesNextMessage, this.#hasGap] = [false, true];
      else if (this.#hasGap) void this.restart();
      else onChange(structuredClone(change));
    };
    this.restart = () => {
      this.#hasGap = false;
      this.watch?.close();
      this.watch = new Watch(getQuery(), this.#read, send);
      return this.watch.refresh();
    };
    void this.restart();
    return () => (this.watch = this.watch.close());
  }

  call(_, [query]) {
    return this.watch.update(query);
  }

  #read = async ({ window: { start }, move }) => {
    if (this.failure) throw this.failure;
    return { posts: structuredClone(this.posts), window: { start: move === "older" ? start - 10 : start } };
  };
}

const QUERY = { kind: "conversation", window: { start: 90 }, move: "stay" };
const replicaOf = (client, early) =>
  new Replica({ client, early }, QUERY, (query, { window }) => ({ ...query, window, move: "stay" }));

async function followed(listener) {
  const owner = new Owner();
  const replica = replicaOf(owner);
  const stop = replica.follow(listener);
  await settle();
  return { owner, replica, stop };
}

test("a replica applies each change, keeps the unchanged posts and calls its listener", async (t) => {
  const listener = t.mock.fn();
  const { owner, replica } = await followed(listener);
  const [first] = replica.current().posts;
  owner.posts.push({ key: "b" });
  await owner.watch.refresh();
  assert.deepEqual([replica.current().posts, listener.mock.callCount()], [owner.posts, 2]);
  assert.equal(replica.current().posts[0], first);
});

test("the watch and the state last until the last follower stops", async () => {
  const { owner, replica, stop } = await followed();
  const stopSecond = replica.follow();
  stop();
  assert.ok(owner.watch && replica.current());
  stopSecond();
  assert.deepEqual([owner.watch, replica.current()], [undefined, undefined]);
});

test("load() resolves with a state that was read after the call", async () => {
  const { owner, replica } = await followed();
  owner.posts = [];
  assert.deepEqual((await replica.load()).posts, []);
});

test("load() without a follower leaves no watch behind", async () => {
  const owner = new Owner();
  assert.deepEqual([(await replicaOf(owner).load()).posts, owner.watch], [owner.posts, undefined]);
});

test("a new store owner continues from the moved window, and an equal state keeps its identity", async () => {
  const { owner, replica } = await followed();
  const moved = await replica.load({ ...QUERY, move: "older" });
  await owner.restart();
  assert.equal(moved.window.start, 80);
  assert.equal(replica.current(), moved);
});

test("load() asks again if its answer is lost, and moves the window only once", async () => {
  const { owner, replica } = await followed();
  owner.losesNextMessage = true;
  assert.equal((await replica.load({ ...QUERY, move: "older" })).window.start, 80);
});

test("a failure to read is thrown until the store owner has read the view again", async () => {
  const { owner, replica } = await followed();
  owner.failure = new ConclaveError("corrupt", "a row is damaged");
  await assert.rejects(replica.load(), { code: "corrupt" });
  assert.throws(() => replica.current(), { code: "corrupt" });
  owner.failure = undefined;
  await owner.watch.refresh();
  assert.deepEqual(replica.current().posts, owner.posts);
});

test("a replica accepts an unverified state only while its tab is still opening", () => {
  const accepts = (early) => {
    const owner = new Owner();
    replicaOf(owner, early).follow();
    return owner.watch.query.acceptsUnverified;
  };
  assert.deepEqual([{ phase: "checking" }, { phase: "open" }, undefined].map(accepts), [true, false, false]);
});
