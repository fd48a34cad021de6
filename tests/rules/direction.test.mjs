// Which direction marks are harmless. An implementation of Unicode's bidirectional algorithm (UAX 9) says what a screen shows.

import assert from "node:assert/strict";
import { test } from "node:test";
import bidiFactory from "bidi-js";
import { requestWarnings } from "../../target/client-package/dist/rules/approvals/warnings.js";
import { markHidden } from "../../target/client-package/dist/rules/content/hidden.js";
import { ATTACKS, HONEST, randomTexts } from "../support/directed_texts.mjs";

const bidi = bidiFactory();
const warningsOf = (text, files = []) => requestWarnings({ text, files }).join(" ");
const visible = (text) => text.replace(/\p{Cf}/gu, "");

/** The visible characters, from left to right. */
const drawn = (text, direction) => visible(bidi.getReorderedString(text, bidi.getEmbeddingLevels(text, direction)));

/** Random texts whose marks pass. Each `a`, `1` and alef becomes another letter or digit, so that any swap shows. */
function passing(pieces, start = "") {
  const distinct = (sign, at) => String.fromCharCode(sign.charCodeAt(0) + (at % 9));
  const texts = randomTexts(pieces, 20_000)
    .map((text) => (start + text).replace(/[a1\u05d0]/g, distinct))
    .filter((text) => visible(text) !== text && markHidden(text) === text);
  assert.ok(texts.length > 500, `${texts.length} texts`);
  return texts;
}

test("honest right-to-left text is neither marked nor warned of", () => {
  assert.deepEqual(HONEST.filter((text) => markHidden(text) !== text || warningsOf(text) !== "").map(escape), []);
  assert.equal(warningsOf("", [{ name: "پیش\u200cفاکتور.pdf" }]), "");
});

test("marks that reorder a text are warned of, and none of them is left in it", () => {
  for (const text of ATTACKS) {
    assert.match(warningsOf(text), /hidden characters/, markHidden(text));
    assert.doesNotMatch(markHidden(text), /\p{Cf}/u);
  }
});

const PIECES = [..."aa111   .,-$<<>«{]}", "{1}", "[a}"];

test("marks that pass keep the order of the letters, and of the digits, in a Latin sentence", () => {
  // A unit may stand on either side of its number.
  const order = (text) => text.replace(/[^a-z]/g, "") + text.replace(/\D/g, "");
  for (const text of passing(PIECES, "a ")) assert.equal(order(drawn(text)), order(text), escape(text));
});

test("marks that pass keep each number and each Latin word whole, in a sentence of both directions", () => {
  for (const text of passing([...PIECES, " \u05d0\u05d0 ", " \u0628\u062a "]))
    for (const word of visible(text).match(/[a-z]+|\d+(?:[.,]\d+)*/g) ?? [])
      assert.ok(drawn(text).includes(word), escape(text));
});
