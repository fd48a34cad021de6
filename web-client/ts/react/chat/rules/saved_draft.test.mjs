// Tests which stored values are restored as a draft.

import assert from "node:assert/strict";
import { test } from "node:test";
import { isSameDraft, parseSavedDraft } from "./saved_draft.ts";

const DRAFT = { text: "Yes", reachedUpTo: { position: 0, hash: "offer" } };

test("a draft is restored with the post that it follows, or with none in an empty conversation", () => {
  for (const draft of [DRAFT, { text: "Hello", reachedUpTo: { position: -1, hash: null } }])
    assert.deepEqual(parseSavedDraft(draft), draft);
});

for (const [field, change] of Object.entries({
  text: { text: undefined },
  position: { reachedUpTo: { hash: "offer" } },
  hash: { reachedUpTo: { position: 0 } },
}))
  test(`a saved draft without \`${field}\` is ignored`, () => {
    assert.equal(parseSavedDraft({ ...DRAFT, ...change }), undefined);
  });

test("the same text counts as a different draft if it follows another post", () => {
  assert.equal(isSameDraft(DRAFT, { ...DRAFT }), true);
  assert.equal(isSameDraft(DRAFT, { ...DRAFT, reachedUpTo: { position: 1, hash: "correction" } }), false);
});
