// Tests which stored values are restored as a draft or as an unsent post.

import assert from "node:assert/strict";
import { test } from "node:test";
import { isSameDraft, parseSavedDraft, parseSavedPosts } from "./saved_draft.ts";

const DRAFT = { text: "Yes", reachedUpTo: { position: 0, hash: "offer" } };
const POST = { ...DRAFT, fileNames: ["a.jpg"], lock: "tab" };

test("a draft is restored with the post that it follows, or with none in an empty conversation", () => {
  for (const draft of [DRAFT, { text: "Hello", reachedUpTo: { position: -1, hash: null } }])
    assert.deepEqual(parseSavedDraft(draft), draft);
});

for (const [field, change] of Object.entries({
  text: { text: undefined },
  position: { reachedUpTo: { hash: "offer" } },
  hash: { reachedUpTo: { position: 0 } },
  fileNames: { fileNames: undefined },
  lock: { lock: undefined },
}))
  test(`a saved post without \`${field}\` is skipped, and the others are restored`, () => {
    assert.deepEqual(parseSavedPosts([{ ...POST, ...change }, POST]), [POST]);
  });

test("the same text counts as a different draft if it follows another post", () => {
  assert.equal(isSameDraft(DRAFT, { ...DRAFT }), true);
  assert.equal(isSameDraft(DRAFT, { ...DRAFT, reachedUpTo: { position: 1, hash: "correction" } }), false);
});
