// Tests that a file is displayed and saved under the same name.

import assert from "node:assert/strict";
import { test } from "node:test";
import { detectSpoofing } from "./spoofed_text.ts";
import { safeFileName } from "./file_name.ts";
import { markHidden } from "./hidden_text.ts";
import { readContent } from "./read.ts";
import { toDisplayParts } from "./text.ts";
import { filePart } from "../../../../tests/support/hostile_texts.mjs";
import { seededRandom } from "../../../../tests/support/random.mjs";
import { scaled } from "../../../../tests/support/scale.mjs";

test("safeFileName() keeps the end of a long name, wherever the length limit falls", () => {
  for (let length = 60; length < 100; length++)
    for (const padding of ["", "a", "aa"])
      assert.match(
        safeFileName(`${"契".repeat(length)}${padding}_1.executed-copy.pdf`),
        /^契.*_1\.executed-copy\.pdf$/,
      );
});

const PIECES = [
  ...'a. ~%/\\?"\n\xa0\u2003\u200d\u202e\u200f\u0600\u05d0',
  ...[".exe", ".lnk", "nul", "\u0301".repeat(5), "契".repeat(37), "😀".repeat(27)],
];

test("a file's displayed name equals its saved name, and safeFileName() is idempotent", () => {
  const below = seededRandom(1);
  for (let count = 0; count < scaled(3_000); count++) {
    const written = Array.from({ length: 1 + below(6) }, () => PIECES[below(PIECES.length)]).join("");
    const [{ name, text }] = toDisplayParts(readContent([filePart(written)]));
    assert.deepEqual([safeFileName(written), safeFileName(name), markHidden(name)], [name, name, name]);
    assert.ok(text.endsWith(`"${name}"`) && name.isWellFormed() && Buffer.byteLength(name) <= 230, escape(written));
    assert.match(safeFileName(`${written.repeat(3)}a.pdf`), /a\.pdf$/);
  }
});

test("safeFileName() normalises harmless names as a browser would, and they cause no warning", () => {
  for (const [name, saved] of [
    ["Screenshot  at 9.41\u202fAM.png", "Screenshot at 9.41 AM.png"],
    ["5% off.pdf", "5_ off.pdf"],
    ["~draft.txt~", "_draft.txt_"],
    ["shop.url", "shop.url.download"],
  ])
    assert.deepEqual([safeFileName(name), detectSpoofing("", [{ name }])], [saved, []]);
});
