// Tests how much of a history an agent reads in order to compute one post's marks.

import assert from "node:assert/strict";
import { test } from "node:test";
import { withContext } from "../../rules/content/post_context.ts";
import { needsEarlierPosts, needsLaterPosts } from "./display_range.ts";

const hashOf = (position) => `pit_${String(position).padStart(43, "0")}`;

/** Returns Ann's post at position 100. */
const postWith = (context) => ({
  author: "agent:ann",
  position: 100,
  content: context ? withContext("Yes", { at: 0, ...context }) : [{ type: "text", text: "Yes" }],
});

/** Returns the `length` posts just above position 100. */
const above = (length, author = "agent:ben") =>
  Array.from({ length }, (_, index) => ({ author, hash: hashOf(100 - length + index) }));

for (const [field, context] of Object.entries({
  after: { after: hashOf(50) },
  replyTo: { after: hashOf(99), replyTo: hashOf(50) },
}))
  test(`earlier posts are read until the post in \`${field}\` is among them`, () => {
    assert.equal(needsEarlierPosts(postWith(context), above(49)), true);
    assert.equal(needsEarlierPosts(postWith(context), above(50)), false);
  });

test("reading stops at the start of the history, even if the `after` post was not found", () => {
  assert.equal(needsEarlierPosts(postWith({ after: hashOf(999) }), above(100)), false);
});

test("reading stops as soon as the `after` post is found", () => {
  assert.equal(needsEarlierPosts(postWith({ after: hashOf(99) }), above(1)), false);
});

test("at most 32 earlier posts are read for a post that refers to none", () => {
  for (const post of [postWith(), postWith({ after: null })]) {
    assert.equal(needsEarlierPosts(post, above(31)), true);
    assert.equal(needsEarlierPosts(post, above(32)), false);
  }
});

test("for a post without a context, reading stops at its author's previous post", () => {
  assert.equal(needsEarlierPosts(postWith(), above(1, "agent:ann")), false);
});

test("later posts are read only if the context lists a post that is not above", () => {
  for (const list of ["announced", "meanwhile"]) {
    assert.equal(needsLaterPosts(postWith({ after: null, [list]: [hashOf(101)] }), above(4)), true);
    assert.equal(needsLaterPosts(postWith({ after: null, [list]: [hashOf(99)] }), above(4)), false);
  }
});
