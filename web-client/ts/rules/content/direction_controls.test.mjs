// Tests which direction marks count as harmless. The oracle for the visual order is `bidi-js`, which here receives the
// real characters rather than stand-ins.

import assert from "node:assert/strict";
import { test } from "node:test";
import bidiFactory from "bidi-js";
import { parseLine, bidiStructureKey } from "./bidi.ts";
import { detectSpoofing } from "./spoofed_text.ts";
import { markHidden, HiddenTextMarker } from "./hidden_text.ts";
import { truncateDisplayText } from "../display/excerpt.ts";
import { detectPostSpoofing } from "../display/spoofing.ts";
import { readContent } from "./read.ts";
import { toDisplayParts } from "./text.ts";
import { ATTACKS, HONEST, randomTexts } from "../../../../tests/support/bidi_texts.mjs";
import { scaled } from "../../../../tests/support/scale.mjs";

const bidi = bidiFactory();
const warningsOf = (text, files = []) => detectSpoofing([text, files], files).join(" ");
const visible = (text) => text.replace(/\p{Cf}/gu, "");

/** Returns the visible characters in visual order, from left to right. */
const drawn = (text, direction) => visible(bidi.getReorderedString(text, bidi.getEmbeddingLevels(text, direction)));

/**
 * Returns random texts whose direction marks `markHidden` accepts as harmless. Each `a`, `1` and alef is replaced by a
 * letter or digit that depends on its position, so that swapped characters can be detected.
 */
function passing(pieces, start = "") {
  const distinct = (sign, at) => String.fromCharCode(sign.charCodeAt(0) + (at % 9));
  const texts = randomTexts(pieces, scaled(4_000))
    .map((text) => (start + text).replace(/[a1\u05d0]/g, distinct))
    .filter((text) => visible(text) !== text && markHidden(text) === text);
  assert.ok(texts.length > 100, `${texts.length} texts`);
  return texts;
}

test("direction marks in a data part are checked assuming left-to-right rendering", () => {
  const value = ["\u200f-50 \u05d0\u05d1"];
  const json = JSON.stringify(value);
  assert.deepEqual([markHidden(json), drawn(json, "ltr").includes("50-")], [json, true]);
  const reading = readContent([{ type: "data", value }]);
  const parts = toDisplayParts(reading);
  assert.match(parts[0].text, /⟨U\+200F⟩-50/);
  assert.deepEqual(detectPostSpoofing(reading, parts, parts[0].text, new HiddenTextMarker()), ["hidden-text"]);
});

test("legitimate right-to-left text gets no marks or warnings", () => {
  assert.deepEqual(HONEST.filter((text) => markHidden(text) !== text || warningsOf(text) !== "").map(escape), []);
  assert.equal(warningsOf("", [{ name: "پیش\u200cفاکتور.pdf" }]), "");
});

test("prices formatted for right-to-left locales are not flagged, even inside other-language text", () => {
  for (const locale of ["he", "ar", "ar-EG", "ar-MA", "fa", "ur", "ckb"])
    for (const currency of ["ILS", "USD", "EGP", "SAR", "CNY", "IRR"])
      for (const price of [1234.5, -40].map(new Intl.NumberFormat(locale, { style: "currency", currency }).format))
        for (const text of [price, `Refund ${price} to Dana?`, `להחזיר ${price} במקום ${price}?`])
          assert.deepEqual([markHidden(text), warningsOf(text)], [text, ""], `${locale} ${currency}`);
});

test("direction marks that reorder text cause a warning and are all replaced with visible markers", () => {
  for (const text of ATTACKS) {
    assert.match(warningsOf(text), /hidden-text/, markHidden(text));
    assert.doesNotMatch(markHidden(text), /\p{Cf}/u);
  }
});

const [LRM, RLM, FSI, PDI] = "\u200e\u200f\u2068\u2069";
const HEBREW = "שלום";
const isolate = (text) => FSI + text + PDI;

for (const [problem, accepted, marked] of [
  ["an isolate is not closed", `Pay ${isolate("Ann")}`, `Pay ${FSI}Ann`],
  ["an isolate is closed before it is opened", `Pay ${isolate("1 or 2")}`, `Pay 1${PDI} or ${FSI}2`],
  ["isolates are nested three deep", isolate(`a ${isolate("b")}`), isolate(`a ${isolate(`b ${isolate("c")}`)}`)],
  ["their line is too long to check", isolate("Ann").padEnd(2_000, " a"), isolate("Ann").padEnd(2_001, " a")],
  ["a character's direction is unknown", `${HEBREW} ${isolate("Ann")}`, `${HEBREW} ${isolate("ไป")}`],
  ["an isolate contains a tab", `${HEBREW} ${isolate("Ann Lee")}`, `${HEBREW} ${isolate("Ann\tLee")}`],
  [
    "they reorder a line that is laid out alone",
    `Hi ${RLM}Ann ${RLM}pays ${RLM}Ben ${HEBREW}`,
    `Hi\n${RLM}Ann ${RLM}pays ${RLM}Ben\n${HEBREW}`,
  ],
  ["they reorder a later line", `${RLM}${HEBREW}\n${HEBREW} Ben`, `${LRM}${HEBREW}\n${HEBREW} Ben`],
  ["they reverse a Latin sentence with a long isolate", `Ann ${isolate(HEBREW)}`, `${RLM}Ann ${isolate(HEBREW)}`],
])
  test(`direction controls are marked if ${problem}`, () => {
    assert.equal(markHidden(accepted), accepted);
    assert.doesNotMatch(markHidden(marked), /\p{Cf}/u);
  });

test("direction marks in a data part are also checked assuming automatic direction, as in a quotation", () => {
  const json = JSON.stringify([`${RLM}Ann ${RLM}pays ${RLM}Ben`, 5]);
  assert.doesNotMatch(new HiddenTextMarker().markHiddenData(json), /\p{Cf}/u);
});

test("a truncated text keeps its direction controls unless the cut makes them misleading", () => {
  const text = `Pay ${isolate("Ann Lee")} today`;
  assert.equal(truncateDisplayText(text, 16), `Pay ${isolate("Ann Lee")} to…`);
  assert.equal(truncateDisplayText(text, 8), "Pay Ann…");
});

const PIECES = [..."aa111   .,-$<<>«{]}", "{1}", "[a}"];

test("accepted direction marks never reorder the letters or the digits of a Latin sentence", () => {
  // Compare letters and digits separately, because a unit may appear on either side of its number.
  const order = (text) => text.replace(/[^a-z]/g, "") + text.replace(/\D/g, "");
  for (const text of passing(PIECES, "a ")) assert.equal(order(drawn(text)), order(text), escape(text));
});

const MIXED = [...PIECES, " \u05d0\u05d0 ", " \u0628\u062a "];

test("accepted direction marks never change a displayed amount or break up a Latin word", () => {
  const amountsOf = (text) => text.match(/-?\d+(?:[.,]\d+)*/g) ?? [];
  for (const text of ["a ", "\u05d0 "].flatMap((start) => passing(MIXED, start))) {
    const honest = [visible(text), drawn(visible(text))].flatMap(amountsOf);
    for (const amount of amountsOf(drawn(text))) assert.ok(honest.includes(amount), escape(text));
    for (const word of visible(text).match(/[a-z]+/g) ?? []) assert.ok(drawn(text).includes(word), escape(text));
  }
});

test("lines with the same bidiStructureKey() agree on whether their direction marks reorder text", () => {
  const LONGER = { a: "ab c", 1: "123", "\u05d0": "\u05d0\u05d1 \u05d2", "\u0628": "\u0628 \u062c" };
  /** Returns the logical indices of the visible characters, in visual order. */
  const orderOf = (text, direction) =>
    bidi
      .getReorderedIndices(text, bidi.getEmbeddingLevels(text, direction))
      .flatMap((at) => (visible(text[at]) === "" ? [] : visible(text.slice(0, at)).length))
      .join();
  const verdicts = new Map();
  for (const short of randomTexts([...MIXED, ..."()\u05d0\u0628"], scaled(1_000)).filter(parseLine))
    for (const text of [short, short.replace(/./g, (sign) => LONGER[sign] ?? sign)]) {
      const shape = bidiStructureKey(parseLine(text));
      const moves = ["ltr", "rtl"].map((direction) => orderOf(text, direction) !== orderOf(visible(text), direction));
      assert.deepEqual(moves, verdicts.get(shape) ?? moves, escape(text));
      verdicts.set(shape, moves);
    }
});

test("stacked combining accents and look-alike object keys cause spoofing warnings", () => {
  for (const accent of "\u0301\u05c4\u0610\u06d6\u0e49") assert.match(warningsOf(`a${accent.repeat(9)}`), /hidden/);
  for (const key of "\u037e\u01f3\u2f00\u{1fbf1}") assert.match(warningsOf({ [key]: 1 }), /look-alike/);
});

test("Hebrew punctuation that looks like quotes does not suppress the `swapped-numbers` warning", () => {
  assert.match(warningsOf("\u05f3\u05f3 100 500 to Ann"), /swapped-numbers/);
});
