import assert from "node:assert/strict";
import { test } from "node:test";
import { findNewPosts } from "./new_posts.ts";

const post = (position, from, objections = [], context = {}) => ({
  position,
  hash: `post ${position}`,
  from,
  objections,
  context: { at: 0, after: null, ...context },
});
const OFFER = post(0, "ann");
const SECOND = post(2, "ann");
const reply = (objections, context = { announced: ["post 2"] }) => post(1, "ben", objections, context);

/** Returns the positions that are new in each of a conversation's records. */
function newIn(...records) {
  let before = { posts: 0, waiting: undefined };
  return records.map((posts) => {
    const { positions, waiting } = findNewPosts(posts, before);
    before = { posts: posts.at(-1).position + 1, waiting };
    return [...positions];
  });
}

test("a reply that was certified ahead of a post that it lists is new again, once, when that post follows", () => {
  for (const context of [{ announced: ["post 2"] }, { meanwhile: ["post 2"] }]) {
    const early = [OFFER, reply(["missing"], context)];
    const whole = [OFFER, reply([], context), SECOND];
    assert.deepEqual(newIn(early, early, whole, whole), [[0, 1], [], [1, 2], []]);
  }
});

for (const [name, first, later] of [
  ["was reliable from the start", [], [reply([]), SECOND]],
  ["was postdated", ["date"], [reply([]), SECOND]],
  ["was postdated too", ["missing", "date"], [reply([]), SECOND]],
  ["has another warning by now", ["missing"], [reply(["inactive-signer"]), SECOND]],
  ["waited for a post of its own author", ["missing"], [reply([]), post(2, "ben")]],
  ["lost its warning only because a new volume starts with it", ["missing"], [reply([], { after: "none" }), SECOND]],
])
  test(`a post is not new again if it ${name}`, () => {
    assert.deepEqual(newIn([OFFER, reply(first)], later)[1], [2]);
  });
