// Tests that the row cache saves work and never changes the resulting rows.

import assert from "node:assert/strict";
import { test } from "node:test";
import { withContext } from "../../rules/content/post_context.ts";
import { RowCache } from "./row_cache.ts";

const BOB = "agent:bob";
const FACTS = {
  viewer: { address: "agent:own" },
  members: [{ agent: BOB, user: "user:bob", device: "ok" }],
  start: 0,
};
const post = (name) => ({
  author: BOB,
  postId: `id-${name}`,
  hash: `hash ${name}`,
  content: [{ type: "text", text: "hi" }],
  check: "ok",
});
const history = (length) => Array.from({ length }, (_, position) => ({ ...post(position), position }));

test("appending a post builds one new row and reuses all the others", () => {
  const cache = new RowCache();
  const posts = history(100);
  const before = new Set([...cache.buildRows(posts.slice(0, -1), FACTS)].flat());
  const after = [...cache.buildRows(posts, FACTS)].flat();
  assert.deepEqual(
    after.filter((row) => !before.has(row)),
    [after[99]],
  );
});

test("a change to an uncertified post keeps the progress of those behind it", () => {
  const cache = new RowCache();
  const [first, second] = [0, 1].map((name) => ({ ...post(name), stage: "sent", storedBy: [] }));
  const progressBehind = (ahead) => [...cache.buildRows([ahead, second], FACTS)].flat()[1].progress;
  assert.equal(progressBehind(first), progressBehind({ ...first, stage: "proposed" }));
});

test("cached rows equal freshly built rows after any change to the inputs", () => {
  const [a, b, c] = history(3);
  const announced = { ...post(2), stage: "sent", storedBy: [] };
  const states = Object.entries({
    plain: [[a, b, c]],
    announced: [[a, b, announced]],
    "a preview": [[a, b, { ...announced, isPreview: true }]],
    "posts above the window": [[a, b, c], { start: 1 }],
    ended: [[a, b, announced], { endReason: "it has ended" }],
    "a later window": [[b, c]],
    "a late signature": [[a, { ...b, actionSigners: [BOB] }, c]],
    unread: [[a, { ...b, isUnread: true }, c]],
    retired: [[a, { ...b, check: "retired" }, c]],
    hidden: [[{ ...a, check: "unaccepted" }, b, c]],
    abandoned: [[a, b, announced], { members: [{ ...FACTS.members[0], device: "retired" }] }],
    "an unknown user": [[a, b, c], { members: [] }],
  });
  const cache = new RowCache();
  for (const first of states)
    for (const [name, [posts, more]] of states.flatMap((second) => [first, second])) {
      const facts = { ...FACTS, ...more };
      assert.deepEqual(
        [...cache.buildRows(posts, facts)].flat(),
        [...new RowCache().buildRows(structuredClone(posts), facts)].flat(),
        `${first[0]}, ${name}`,
      );
    }
});

test("a cached row's order warning is updated when a post that its author had seen arrives, or is replaced", () => {
  const offer = { ...post("offer"), author: "agent:eve", hash: `pit_${"A".repeat(43)}` };
  const yes = { ...post("yes"), content: withContext("Yes", { at: 0, after: null, announced: [offer.hash] }) };
  const cache = new RowCache();
  const markOf = (...posts) => [...cache.buildRows(posts, FACTS)].flat()[0].marks[0].kind;
  assert.deepEqual([markOf(yes), markOf(yes, offer), markOf(yes)], ["missing", "overtaking", "missing"]);
});
