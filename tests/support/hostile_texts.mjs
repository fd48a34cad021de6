// Adversarial posts of about 30 KB, each designed to be slow for one of the text rules or for the browser's layout.

const BYTES = 30_000;
/** Two Hebrew letters followed by a right-to-left mark. */
const MARKED = "\u05d0\u05d1\u200f";

const sizeOf = (/** @type {unknown} */ value) => new TextEncoder().encode(JSON.stringify(value)).length;
const repeatToSize = (/** @type {string} */ piece) => piece.repeat(BYTES / (sizeOf(piece) - 2));
/** @template T @param {T} value @returns {T[]} */
const fillArray = (value) => Array(Math.floor(BYTES / (sizeOf(value) + 1))).fill(value);
/** Returns `count` distinct strings, because results are cached and identical strings would be checked only once. */
const numberedStrings = (/** @type {string} */ start, /** @type {number} */ count) =>
  Array.from({ length: count }, (_, at) => start + at);
const text = (/** @type {string} */ text) => ({ type: "text", text });
const data = (/** @type {unknown} */ value) => ({ type: "data", value });
const HASH = "0".repeat(64);
export const filePart = (/** @type {string} */ name) =>
  data({ conclave: "file", name, type: "a/b", size: 1, sha256: HASH, digest: HASH, key: "A".repeat(43) });

export const HOSTILE_POSTS = {
  "plain words": [text(repeatToSize("word "))],
  "numbers after a mark": [text(MARKED + repeatToSize("1 "))],
  "numbers that a mark moves": [text(`\u200fa ${repeatToSize("\u05d0\u05d0 1 ")}`)],
  "numbers after Hebrew": [text(`\u05d0\u05d1${repeatToSize("1 ")}`)],
  "two directions": [text(repeatToSize("a\u05d0"))],
  "just within the budget": [text(`\u05d0 \u200e-1 ${"1 ".repeat(990)}`), text(`\u05d0 \u200e-1 ${"1 ".repeat(220)}`)],
  "lines of one shape": [text(`${MARKED}${"1 ".repeat(50)}\n`.repeat(130))],
  "isolates of one shape": [text(`\u05d0${"\u2067\u2067a\u2069\u2069 ".repeat(10)}\n`.repeat(200))],
  "numbers in Latin lines": [text(repeatToSize("\u05d0\u05d11 1abc\n"))],
  "one number": [text(MARKED + repeatToSize("1"))],
  brackets: [text(MARKED + "(".repeat(62) + repeatToSize("]"))],
  "pairs of brackets": [text(`\u05d0${repeatToSize("(a)")}`)],
  isolates: [text(repeatToSize("\u2067\u2066a\u2069\u2069 "))],
  lines: [text(repeatToSize("1\n"))],
  "marked lines": [text(repeatToSize(`${MARKED}1\n`))],
  tabs: [text(repeatToSize("a\t"))],
  "blanks just short of a gap": [text(repeatToSize(`a${" ".repeat(11)}`))],
  "a name with a mark": [text(`a1\u200e${repeatToSize("-")} `)],
  "hidden characters": [text(repeatToSize("a\x7f"))],
  "soft hyphens": [text(repeatToSize("a\xada "))],
  "one tower of accents": [text(`a${repeatToSize("\u0301")}`)],
  "low towers of accents": [text(repeatToSize(`a${"\u0301".repeat(8)}`))],
  "joined emoji": [text(`${repeatToSize("\u2764\u200d")}\u2764`)],
  "one Arabic word": [text(repeatToSize("\u0628"))],
  "one Hindi cluster": [text(repeatToSize("\u0915\u094d"))],
  "many scripts": [text(repeatToSize("a\u0e01\u4e00\u0915\u{1f600}"))],
  "all characters": [text(String.fromCharCode(...Array.from({ length: BYTES / 3 }, (_, at) => 0x900 + 5 * at)))],
  parts: fillArray(text("a")),
  "marked parts": numberedStrings(MARKED + "1 ".repeat(100), 125).map(text),
  strings: [data(numberedStrings("é", 3_400))],
  "marked strings": [data(numberedStrings(MARKED, 2_200))],
  "long marked strings": [data(numberedStrings(MARKED + "1 ".repeat(100), 140))],
  "deep data": [data(JSON.parse("[".repeat(58) + JSON.stringify(fillArray(0)) + "]".repeat(58)))],
  "nested lists": [data(fillArray(JSON.parse("[".repeat(58) + "]".repeat(58))))],
  files: fillArray(filePart(`a${" ".repeat(250)}a`)),
  "marked files": fillArray(filePart(MARKED + "1 ".repeat(100))),
};
