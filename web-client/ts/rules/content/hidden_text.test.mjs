// Tests which characters are flagged as invisible to a reader.

import assert from "node:assert/strict";
import { test } from "node:test";
import { contentText, markHiddenInJson, markHidden } from "../../index.ts";
import { hasStrippedInvisibles } from "../display/display.ts";
import { PASTED, SMUGGLED } from "../../../../tests/support/pasted_texts.mjs";

test("markHidden() marks every kind of invisible character, even in emoji or next to joiners", () => {
  const invisible = [
    0, 0x1b, 0x0d, 0x85, 0xad, 0x34f, 0x61c, 0x115f, 0x180e, 0x200b, 0x200d, 0x202e, 0x2028, 0x2062, 0x2800, 0x3164,
    0xe000, 0xfe0f, 0xfeff, 0xfff9, 0xffff, 0x13441, 0x16fe4, 0x1d173, 0xe0041, 0xe0100,
  ];
  for (const code of invisible)
    assert.equal(
      markHidden(`a${String.fromCodePoint(code)}b`),
      `a⟨U+${code.toString(16).toUpperCase().padStart(4, "0")}⟩b`,
    );
  for (const carrier of [
    "😀\ufe0f\ufe0f",
    "😀\u{e0100}",
    "1\ufe0f",
    "🏴\u{e0070}\u{e0061}\u{e007f}",
    "ب\u200c\u200d",
    `a${"\u0363".repeat(9)}`,
    `yes${"\n".repeat(12)}no`,
    `yes${" ".repeat(160)}no`,
    "a\u200a\u2009b",
  ]) {
    const marked = markHidden(carrier);
    assert.match(marked, /⟨U\+/, JSON.stringify(carrier));
    assert.equal(markHidden(marked), marked);
  }
  assert.equal(markHiddenInJson({ "a\u001b": ['"\u{e0041}'] }), '{"a⟨U+001B⟩":["\\"⟨U+E0041⟩"]}');
});

test("markHidden() leaves ordinary text and emoji unchanged", () => {
  const scotland = "🏴\u{e0067}\u{e0062}\u{e0073}\u{e0063}\u{e0074}\u{e007f}";
  for (const ordinary of [
    "a\r\n\r\n\tb",
    "❤️ 1️⃣ 👩🏽‍💻 👨‍👩‍👧 🏳️‍🌈 ❤️‍🔥 🇫🇷",
    scotland,
    "می\u200cخواهم",
    "क्\u200dष",
    "ไป\u200bไหน",
    "4\u202f800\u00a0€",
    "日本語　です",
    "Việt",
    "مُحَمَّد",
    "हिन्दी",
    "ที่นี่",
    "Việt".normalize("NFD"),
  ])
    assert.equal(markHidden(ordinary), ordinary);
});

const shown = (text) => contentText([{ type: "text", text }]);

test("harmless invisible characters are stripped by contentText() but marked by markHidden()", () => {
  for (const [pasted, tidy] of PASTED) {
    assert.equal(shown(pasted), tidy);
    assert.match(markHidden(pasted), /⟨U\+/);
  }
});

test("contentText() marks invisible characters that could change the meaning or smuggle text", () => {
  for (const text of SMUGGLED) {
    assert.match(shown(text), /⟨U\+/, JSON.stringify(text));
    assert.equal(shown(text), markHidden(text));
  }
});

test("a left-to-right mark is not stripped from text that has right-to-left letters", () => {
  assert.equal(shown("\u200eHello Dana\u200b"), "Hello Dana");
  assert.equal(shown("\u200eHello שלום\u200b"), "\u200eHello שלום");
});

test("hasStrippedInvisibles() reports a post whose displayed text differs from the signed one", () => {
  assert.equal(hasStrippedInvisibles([{ type: "text", text: "Hello\u200b" }]), true);
  assert.equal(hasStrippedInvisibles([{ type: "text", text: "Hello" }]), false);
});
