// Tests which posts count as unread, and what marking them as read stores and acknowledges.

import assert from "node:assert/strict";
import { test } from "node:test";
import { planMarkRead, unreadHashes } from "./unread.ts";

test("unreadHashes() excludes seen posts, the user's own posts and posts from unaccepted devices", () => {
  const members = [
    { agent: "agent:bob", user: undefined, device: "ok" },
    { agent: "agent:held", user: "user:bob", device: "unaccepted" },
    { agent: "agent:phone", user: "user:ann", device: "ok" },
  ];
  const delivery = (id, more) => ({ author: "agent:bob", hash: id, ...more });
  const deliveries = [
    delivery("a"),
    delivery("seen"),
    delivery("held", { author: "agent:held" }),
    delivery("mine", { author: "agent:phone" }),
  ];
  const marks = { deliveries, seen: new Set(["seen"]) };
  const unread = unreadHashes(marks, [delivery("a"), delivery("b")], members, {
    address: "agent:own",
    user: "user:ann",
  });
  assert.deepEqual([...unread], ["a", "b"]);
});

/** Returns the hashes that are stored as seen, and those whose deliveries are acknowledged. */
function marks(read, unread, delivered) {
  const deliveries = delivered.map((hash) => ({ hash }));
  const { see, acknowledge } = planMarkRead(new Set(read), { unread: new Set(unread), deliveries });
  return [see, acknowledge.map(({ hash }) => hash)];
}

test("marking posts as read acknowledges no other unread post, whether older, newer or skipped", () => {
  const unread = ["older", "a", "skipped", "c", "newer"];
  assert.deepEqual(marks(["a", "c"], unread, unread), [[], ["a", "c"]]);
});

test("marking a post as read stores its hash if it has no delivery yet", () => {
  assert.deepEqual(marks(["announced"], ["a", "announced"], ["a"]), [["announced"], []]);
});

test("marking a post as read again stores nothing", () => {
  assert.deepEqual(marks(["announced"], [], []), [[], []]);
});

test("marking posts as read also acknowledges the deliveries that do not count as unread", () => {
  assert.deepEqual(marks(["a"], ["a"], ["a", "from another device"]), [[], ["a", "from another device"]]);
});
