// Tests which files a browser is allowed to decode as a picture.

import assert from "node:assert/strict";
import { test } from "node:test";
import { PICTURES } from "../../../../tests/support/pictures.mjs";
import { checkPicture, PICTURE_MAX } from "./picture.ts";

/** Runs `checkPicture` on the concatenation of the given hexadecimal strings. */
const check = (...pieces) => checkPicture(Buffer.from(pieces.join("").replaceAll(" ", ""), "hex"));
const number = (value, bytes) => value.toString(16).padStart(2 * bytes, "0");
const ascii = (text) => Buffer.from(text).toString("hex");

const segment = (marker, body) => `ff${marker}${number(body.length / 2 + 2, 2)}${body}`;
const frameHeader = (width, height) => segment("c0", `08${number(height, 2)}${number(width, 2)}01011100`);
const checkJpeg = (...segments) => check("ffd8", ...segments, "ffda");
const HUGE = frameHeader(16_000, 16_000);
const TINY = frameHeader(1, 1);

test("checkPicture() accepts the four supported formats and rejects SVG, PDF, BMP and empty files", () => {
  for (const bytes of Object.values(PICTURES)) assert.equal(checkPicture(bytes), "picture");
  for (const text of ["", '<svg xmlns="http://www.w3.org/2000/svg"/>', "%PDF-1.7", "BM".padEnd(60, "\x01")])
    assert.equal(check(ascii(text)), "no-picture");
});

test("checkPicture() rejects an AVIF file without parsing its boxes", (t) => {
  const reads = t.mock.method(DataView.prototype, "getUint32");
  assert.equal(check("00000010", ascii("ftypavif0000"), "0000000c", ascii("meta0000")), "no-picture");
  assert.equal(reads.mock.callCount(), 0);
});

test("checkPicture() accepts a phone photo but rejects pictures over the pixel or byte limit", () => {
  assert.equal(checkJpeg(segment("e1", `ffd8${TINY}`), "0000ff", frameHeader(8_192, 6_144)), "picture");
  assert.equal(checkJpeg(HUGE), "too-large");
  assert.equal(checkJpeg(frameHeader(60_000, 1)), "too-large");
  assert.equal(checkPicture(Buffer.concat([PICTURES.png], PICTURE_MAX.bytes + 1)), "too-large");
});

test("checkPicture() rejects a huge JPEG that disguises its size with a decoy frame header", () => {
  assert.equal(checkJpeg(segment("e1", `ffd8${TINY}`), HUGE), "too-large");
  assert.equal(checkJpeg(TINY, HUGE), "damaged");
  assert.equal(checkJpeg(frameHeader(16_000, 0)), "damaged");
  for (const withoutLength of ["00", "d0"]) assert.equal(checkJpeg(segment(withoutLength, HUGE), TINY), "damaged");
});

test("checkPicture() rejects a GIF whose first frame extends beyond the declared size", () => {
  const checkFrame = (box) => check(ascii("GIF89a"), "0100 0100 000000", "21fe 012c 00", "2c", box);
  assert.equal(checkFrame("0000 0000 0100 0100"), "picture");
  for (const box of ["0000 0000 ffff 0100", "0000 0000 0100 ffff", "ffff 0000 0100 0100", "0000"])
    assert.equal(checkFrame(box), "damaged");
});

test("checkPicture() rejects an animated PNG whose first frame is not its default image", () => {
  const start = PICTURES.png.toString("hex", 0, 33);
  const checkChunks = (...types) => check(start, ...types.map((type) => `00000000 ${ascii(type)} 00000000`));
  assert.equal(checkChunks("acTL", "fcTL", "IDAT"), "picture");
  assert.equal(checkChunks("acTL", "IDAT", "fcTL"), "damaged");
  assert.equal(checkChunks("acTL", "tEXt", "IDAT", "fcTL"), "damaged");
});

test("checkPicture() rejects a GIF with an unknown block before its first frame", () => {
  assert.equal(check(ascii("GIF89a"), "0100 0100 000000", "00", "0000 0000 0100 0100"), "damaged");
});
