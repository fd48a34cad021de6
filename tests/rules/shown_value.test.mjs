// How a signed value is shown and edited. browser/approval_card.test.mjs checks what reaches the screen.

import assert from "node:assert/strict";
import { test } from "node:test";
import { EditDraft } from "../../target/client-package/dist/rules/approvals/edit_draft.js";
import { disguisesIn } from "../../target/client-package/dist/rules/content/disguised_text.js";
import { shownText, shownValue } from "../../target/client-package/dist/rules/content/shown_value.js";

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

test("a draft has exactly the typed value, or none", () => {
  for (const [signed, schema, text, state, value] of [
    [80, { maximum: 80 }, "0.1", "changed", 0.1],
    [80, { maximum: 80 }, "81", "notAllowed"],
    [80, {}, "80.0", "unchanged"],
    ...["", "1.200,50", "1 2", "2²", "0x10", "1e999", "9007199254740993"].map((text) => [80, {}, text, "unreadable"]),
    ...["12,50", "١٢٫٥", "۱۲.۵", "１２.５", " 12,5000\n"].map((text) => [80, {}, text, "changed", 12.5]),
    ...["1.200", "1,200", " -120.000\n", "١,٢٠٠"].map((text) => [80, {}, text, "ambiguous"]),
    [80, {}, "0,125", "changed", 0.125],
    [[1], {}, "[1,200]", "changed", [1, 200]],
    ["a", {}, "p\u0430ypal", "misleading"],
    ["a\u200b", {}, "b\u200b", "changed", "b\u200b"],
    ["a", {}, " 1", "changed", " 1"],
    ["a", {}, "\ud800", "unreadable"],
    // `approve` would drop this edit, so the card must not show it as new.
    ["a\u202e", {}, "a⟨U+202E⟩", "unchanged"],
    [null, { anyOf: [{ type: "string" }, { type: "null" }] }, "null", "changed", "null"],
    [{ a: 1 }, {}, '{"a":2}', "changed", { a: 2 }],
    [{ a: 1 }, {}, '{"a":2,"a":3}', "unreadable"],
  ]) {
    const request = { input: { key: signed }, editable: { key: schema }, disguises: disguisesIn(signed) };
    const draft = new EditDraft(request).open("key").enter("key", text);
    assert.deepEqual([draft.field("key").state, draft.edit.key], [state, value], text);
    assert.deepEqual([draft.undo("key").edit, draft.undo("key").isValid], [{}, true]);
  }
});
