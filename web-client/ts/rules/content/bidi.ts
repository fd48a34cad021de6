/**
 * Invisible controls can reorder a text, and only the drawn order shows whether they do. This file asks `bidi-js` in which order a screen
 * draws a line. Start at `drawn`. The classes are those of Unicode's bidirectional algorithm, https://www.unicode.org/reports/tr9/.
 *
 * The build copies the library into this module (`tools/bundle_libraries.mjs`), so import nothing else here.
 */
import bidiFactory from "bidi-js";

const bidi = /* @__PURE__ */ bidiFactory();

/** The common combining marks. */
export const COMBINING = String.raw`\u0300-\u036f\u0483-\u0489\u0591-\u05bd\u05bf\u05c1\u05c2\u05c4\u05c5\u05c7\u0610-\u061a\u064b-\u065f\u0670\u06d6-\u06dc\u06df-\u06e4\u0730-\u074a\u08e3-\u0902\u0e31\u0e34-\u0e3a\u0e47-\u0e4e\u0eb4-\u0ebc\u0ec8-\u0ecd\u0f90-\u0fbc\u1ab0-\u1aff\u1dc0-\u1dff\u20d0-\u20ff\u2de0-\u2dff\ufe20-\ufe2f`;

/** The first match counts. */
const CLASSES = {
  /** Left-to-right letters, their mark, and the embedding around a phone number. */
  L: /[A-Za-z\xc0-\xd6\xd8-\xf6\xf8-\u02af\u0391-\u03ce\u0400-\u0481\u1e00-\u1eff\u200e\u202a\u202c\u202d\u3041-\u3096\u4e00-\u9fff\uac00-\ud7a3]/,
  /** Hebrew letters, and the right-to-left mark. */
  R: /[\u05be\u05d0-\u05f4\u200f]/,
  /** Arabic letters and their mark. */
  AL: /[\u060b\u061b-\u064a\u0671-\u06d5\u0750-\u077f\ufdfc]/,
  /** European and Persian digits. */
  EN: /[\d\xb2\xb3\xb9\u06f0-\u06f9]/,
  /** Arabic digits and their separators. */
  AN: /[\u0660-\u0669\u066b\u066c]/,
  /** Plus and minus. */
  ES: /[-+\u2212]/,
  /** Units, such as $ and %. */
  ET: /[#$%\xa2-\xa5\xb0\xb1\u066a\u2030-\u2034\u20a0-\u20cf]/,
  /** Separators within a number. */
  CS: /[,./:\xa0\u060c\u202f]/,
  NSM: /* @__PURE__ */ new RegExp(String.raw`[${COMBINING}]|\ufe0f`),
  /** Neutrals: blanks, other signs, emoji, and the ends of an isolate. */
  NI: /[\t -~\xa1\xa6-\xa9\xab\xae\xb7\xbb\xbf\xd7\xf7\u2009\u200a\u2010-\u2027\u2066-\u2069\u2122\u2190-\u2211\u2214-\u22ff\u25a0-\u26ab\u26ad-\u2767\u2b00-\u2b55\u{1f300}-\u{1faff}]/u,
};
type BidiClass = keyof typeof CLASSES | "unknown";

const CLASS_NAMES = /* @__PURE__ */ Object.keys(CLASSES) as (keyof typeof CLASSES)[];
/** The classes found so far. Only the code points up to the direction controls are kept, which limits its size. */
const classes = new Map<string, BidiClass>();

function classOf(text: string): BidiClass {
  let type = classes.get(text);
  if (type !== undefined) return type;
  type = CLASS_NAMES.find((name) => CLASSES[name].test(text)) ?? "unknown";
  if (text <= "\u2069") classes.set(text, type);
  return type;
}

/** Left to right, or right to left. */
export type Direction = "L" | "R";

export interface Character {
  readonly text: string;
  readonly type: BidiClass;
  /** For the start of an isolate: the characters up to its end. They are laid out alone, and then placed as one object. */
  readonly isolated: Character[];
}

/** What stands around a pasted phone number. */
export const EMBEDDING = "\u202a\u202c\u202d";

const ISOLATE_DEPTH_MAX = 2;

/** Returns the characters outside the isolates, without joiners; `undefined` if an isolate is unbalanced or too deep. */
export function parseLine(line: string): Character[] | undefined {
  const open: Character[][] = [[]];
  for (const text of line.replace(/\u200c|\u200d/g, "")) {
    const isolated: Character[] = [];
    if (text === "\u2069") open.pop();
    open.at(-1)?.push({ text, type: classOf(text), isolated });
    if ("\u2066\u2067\u2068".includes(text)) open.push(isolated);
    if (open.length === 0 || open.length > 1 + ISOLATE_DEPTH_MAX) return undefined;
  }
  return open.length === 1 ? open[0] : undefined;
}

/** Whether a character is a letter or a mark. */
export const isStrong = ({ type }: Character): boolean => type === "L" || type === "R" || type === "AL";

/** The direction of each letter and mark. */
export const directionsOf = (characters: readonly Character[]): Direction[] =>
  characters.filter(isStrong).map(({ type }) => (type === "L" ? "L" : "R"));

/** P2 and P3: the direction of the first letter or mark. */
export const baseDirection = (characters: readonly Character[]): Direction =>
  directionsOf(characters.filter(({ text }) => !EMBEDDING.includes(text)))[0] ?? "L";

/** X5a to X5c: the direction in which an isolate is laid out. */
export const isolateDirection = ({ text, isolated }: Character): Direction =>
  text === "\u2068" ? baseDirection(isolated) : text === "\u2067" ? "R" : "L";

/** Returns all characters in the written order, also those in isolates. */
export function flat(part: readonly Character[], all: Character[] = []): Character[] {
  for (const character of part) {
    all.push(character);
    flat(character.isolated, all);
  }
  return all;
}

/**
 * The library gets one of these in place of each character, so that its version of Unicode changes no verdict.
 * It would also take an emoji for two Latin letters.
 */
const STAND_INS: Readonly<Record<BidiClass, string>> = {
  L: "a",
  R: "\u05d0",
  AL: "\u0627",
  EN: "0",
  AN: "\u0660",
  ES: "+",
  ET: "$",
  CS: ",",
  NSM: "\u0300",
  NI: "!",
  unknown: "!",
};

/** The algorithm has rules for these characters themselves: the tab, brackets and embeddings. */
const SPECIAL = /[\t()[\]{}\u202a\u202c\u202d]/;

/**
 * Returns all characters from left to right, also those in isolates.
 *
 * The library searches back from each digit to a letter, and from the start of the line to each isolate. A hostile line would take
 * quadratic time. So each isolate is drawn alone, and a digit is passed as two digits around the last letter, which changes no level.
 */
export function drawn(part: readonly Character[], base: Direction): Character[] {
  const line = part.map(({ text, type }) => (SPECIAL.test(text) ? text : STAND_INS[type]));
  let letter = STAND_INS[base];
  let padded = "";
  const starts = part.map((character, at) => {
    const start = padded.length;
    if (isStrong(character)) letter = STAND_INS[character.type];
    padded += character.type === "EN" ? `0${letter}0` : line[at];
    return start;
  });
  const { levels, paragraphs } = bidi.getEmbeddingLevels(padded, base === "L" ? "ltr" : "rtl");
  const unpadded = { levels: new Uint8Array(starts.map((at) => levels[at] ?? 0)), paragraphs };
  const order: Character[] = [];
  for (const at of bidi.getReorderedIndices(line.join(""), unpadded)) {
    const one = part[at] as Character;
    order.push(one);
    if (one.isolated.length > 0) order.push(...drawn(one.isolated, isolateDirection(one)));
  }
  return order;
}

/** The characters that a shape keeps: `SPECIAL` ones, marks and the ends of isolates. */
const IN_SHAPE = /* @__PURE__ */ new RegExp(String.raw`${SPECIAL.source}|[\u061c\u200e\u200f\u2066-\u2069]`);
/** In stand-ins: the words of one script, or a run of digits. Either is always drawn in one piece, and in its own direction. */
const RUN = /([a\u05d0\u0627])(?:!?\1)+|([0\u0660])\2+/g;

/** A line without the choice and the length of its words and numbers. Lines of one *shape* are drawn alike, as those of an invoice. */
export function shapeOf(part: readonly Character[]): string {
  const line = flat(part).map(({ text, type }) => (IN_SHAPE.test(text) ? text : STAND_INS[type]));
  return line.join("").replace(RUN, "$1$2");
}

/** A call of the library costs about as much as this many characters. */
const CALL_COST = 8;
/** The library compares each closing bracket with the open ones. About this many comparisons cost as much as a character. */
const COMPARISONS_PER_CHARACTER = 10;

/** Estimates the work of `drawn`, in characters. */
export function drawingCost(part: readonly Character[]): number {
  const all = flat(part);
  const count = (signs: string): number => all.filter(({ text }) => signs.includes(text)).length;
  return all.length + CALL_COST * (1 + count("\u2069")) + (count("([{") * count(")]}")) / COMPARISONS_PER_CHARACTER;
}
