// How a signed value is shown. tests/browser/approval_card.test.mjs checks what reaches the screen.

import assert from "node:assert/strict";
import { test } from "node:test";
import { shownText, shownValue } from "./shown_value.ts";

const kindsOf = (value) =>
  shownValue(value)
    .pieces.map(({ kind }) => kind)
    .join();

test("values that read alike get different marks", () => {
  for (const literal of [1, -0.5, 1e-7, null, false])
    assert.deepEqual([literal, String(literal)].map(kindsOf), ["literal", "text,isText"]);
  assert.deepEqual(["", " ", [], {}].map(kindsOf), ["emptyText", "spaces", "emptyList", "emptyObject"]);
  assert.deepEqual(["\u202e", "⟨U+202E⟩"].map(kindsOf), ["hidden", "hidden,text,hidden"]);
  assert.deepEqual(["80 €", "80\u00a0€"].map(kindsOf), ["text", "text,blank,text"]);
});

test("a direction mark hides no space, and is not shown as nothing", () => {
  for (const text of ["שלום \u200f", "\u200f שלום", "א \u200f ב"]) assert.match(kindsOf(text), /spaces/);
  assert.equal(kindsOf("\u200f"), "hidden");
});

test("ordinary writing has no marks", () => {
  for (const text of ["Buy 3 chairs?", "Việt".normalize("NFD"), "مُحَمَّد", "हिन्दी", "ที่นี่", "👩‍👩‍👧 1️⃣"])
    assert.deepEqual(shownText(text), [{ kind: "text", text }]);
});
