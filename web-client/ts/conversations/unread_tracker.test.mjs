// Tests the index of unread posts when events race with reading the inbox or with marking a post as read.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as settle } from "node:timers/promises";
import { UnreadTracker } from "./unread_tracker.ts";

const BEN = "agent:ben";
const delivery = (id) => ({ address: BEN, stored: "delivery", id, sequence: 1, author: BEN, hash: id });

/** Returns a tracker over a store with the given inbox and uncertified posts. `writes` lists what it writes. */
function trackerOf({ inbox = [], posts = [] }) {
  const listeners = new Set();
  const timers = new Set();
  const writes = [];
  const message = JSON.stringify({ address: BEN, sender: BEN });
  const store = {
    address: "agent:ann",
    state: { posts, previews: [] },
    call: async (operation, [ids]) =>
      operation === "peekPage" ? inbox.map((id, at) => [id, message, "", at, id]) : writes.push([operation, ids]),
    values: { get: async () => undefined, update: async (_, change) => writes.push(["seen", change()]) },
    listen: (listener) => listeners.add(listener) && (() => listeners.delete(listener)),
    clock: { startTimer: (fire) => timers.add(fire) && (() => timers.delete(fire)) },
  };
  return { tracker: new UnreadTracker(store, () => undefined), listeners, timers, writes };
}

const proposed = () => ({ posts: [{ address: BEN, author: BEN, hash: "a", stage: "proposed" }] });

test("events during the first read of the inbox are applied after it", async () => {
  const { tracker } = trackerOf({ inbox: ["a", "b"] });
  const loading = tracker.load();
  for (const event of [{ kind: "acknowledgment", ids: ["a"] }, delivery("b"), delivery("c")]) tracker.apply(event);
  await loading;
  assert.deepEqual(
    (await tracker.getReadState(BEN, false)).deliveries.map(({ id }) => id),
    ["b", "c"],
  );
});

test("a post that is certified during markRead() is acknowledged, and its hash is not stored", async () => {
  const stored = proposed();
  const { tracker, listeners, writes } = trackerOf(stored);
  const marking = tracker.markRead(BEN, ["a"], []);
  await settle();
  stored.posts.pop();
  tracker.apply(delivery("a"));
  for (const listener of listeners) listener({ kind: "post", stage: "certified" });
  await marking;
  assert.deepEqual(writes, [["acknowledge", ["a"]]]);
});

test("a post that stays uncertified counts as read at once, and its hash is stored after a timeout", async () => {
  const { tracker, timers, writes } = trackerOf(proposed());
  const marking = tracker.markRead(BEN, ["a"], []);
  await settle();
  assert.deepEqual([(await tracker.getReadState(BEN, true)).seen, writes], [new Set(["a"]), []]);
  for (const fire of timers) fire();
  await marking;
  assert.deepEqual(writes, [["seen", ["a"]]]);
});
