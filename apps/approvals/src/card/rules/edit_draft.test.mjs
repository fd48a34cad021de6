// Which value an approver signs for the text that she has typed.

import assert from "node:assert/strict";
import { test } from "node:test";
import { EditDraft } from "./edit_draft.ts";
import { disguisesIn } from "../../../../../web-client/ts/rules/content/disguised_text.ts";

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
