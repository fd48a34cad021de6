/**
 * Computes the visual order of a line with `bidi-js`, which is the only way to tell whether invisible direction
 * controls reorder it. Start at `toVisualOrder`. The character classes are those of the Unicode Bidirectional
 * Algorithm, https://www.unicode.org/reports/tr9/.
 *
 * The build inlines the library into this module (`tools/bundle_libraries.mjs`), so do not import anything else here.
 */
import bidiFactory from "bidi-js";

const bidi = /* @__PURE__ */ bidiFactory();

/** The common combining marks, as the body of a regex character class. */
export const COMBINING = String.raw`\u0300-\u036f\u0483-\u0489\u0591-\u05bd\u05bf\u05c1\u05c2\u05c4\u05c5\u05c7\u0610-\u061a\u064b-\u065f\u0670\u06d6-\u06dc\u06df-\u06e4\u0730-\u074a\u08e3-\u0902\u0e31\u0e34-\u0e3a\u0e47-\u0e4e\u0eb4-\u0ebc\u0ec8-\u0ecd\u0f90-\u0fbc\u1ab0-\u1aff\u1dc0-\u1dff\u20d0-\u20ff\u2de0-\u2dff\ufe20-\ufe2f`;

/** A pattern for each bidi class. The first matching pattern determines a character's class. */
const CLASSES = {
  /** Left-to-right letters, the left-to-right mark, and the embedding controls around a pasted phone number. */
  L: /[A-Za-z\xc0-\xd6\xd8-\xf6\xf8-\u02af\u0391-\u03ce\u0400-\u0481\u1e00-\u1eff\u200e\u202a\u202c\u202d\u3041-\u3096\u4e00-\u9fff\uac00-\ud7a3]/,
  /** Hebrew letters, and the right-to-left mark. */
  R: /[\u05be\u05d0-\u05f4\u200f]/,
  /** Arabic letters and the Arabic letter mark. */
  AL: /[\u060b\u061b-\u064a\u0671-\u06d5\u0750-\u077f\ufdfc]/,
  /** European and Persian digits. */
  EN: /[\d\xb2\xb3\xb9\u06f0-\u06f9]/,
  /** Arabic digits and their separators. */
  AN: /[\u0660-\u0669\u066b\u066c]/,
  /** Plus and minus. */
  ES: /[-+\u2212]/,
  /** Currency and unit symbols, such as $ and %. */
  ET: /[#$%\xa2-\xa5\xb0\xb1\u066a\u2030-\u2034\u20a0-\u20cf]/,
  /** Separators within a number. */
  CS: /[,./:\xa0\u060c\u202f]/,
  NSM: /* @__PURE__ */ new RegExp(String.raw`[${COMBINING}]|\ufe0f`),
  /** Neutrals: whitespace, other symbols, emoji, and the controls that open or close an isolate. */
  NI: /[\t -~\xa1\xa6-\xa9\xab\xae\xb7\xbb\xbf\xd7\xf7\u2009\u200a\u2010-\u2027\u2066-\u2069\u2122\u2190-\u2211\u2214-\u22ff\u25a0-\u26ab\u26ad-\u2767\u2b00-\u2b55\u{1f300}-\u{1faff}]/u,
};
type BidiClass = keyof typeof CLASSES | "unknown";

const CLASS_NAMES = /* @__PURE__ */ Object.keys(CLASSES) as (keyof typeof CLASSES)[];
/**
 * A cache of each character's bidi class. To bound its size, only code points up to U+2069 (the last direction control)
 * are cached.
 */
const classes = new Map<string, BidiClass>();

function bidiClassOf(text: string): BidiClass {
  let type = classes.get(text);
  if (type !== undefined) return type;
  type = CLASS_NAMES.find((name) => CLASSES[name].test(text)) ?? "unknown";
  if (text <= "\u2069") classes.set(text, type);
  return type;
}

/** A text direction: left to right, or right to left. */
export type Direction = "L" | "R";

export interface BidiCharacter {
  readonly text: string;
  readonly type: BidiClass;
  /**
   * The content of the bidi isolate that this character opens, or empty for any other character. The content is laid
   * out on its own and then placed as a single unit.
   */
  readonly isolated: BidiCharacter[];
}

/** The direction controls that surround a pasted phone number: LRE, PDF and LRO. */
export const EMBEDDING = "\u202a\u202c\u202d";

const ISOLATE_DEPTH_MAX = 2;

/**
 * Parses a line into its top-level characters, nesting the content of each bidi isolate and dropping zero-width joiners
 * and non-joiners. Returns `undefined` if the isolates are unbalanced or nested too deeply.
 */
export function parseLine(line: string): BidiCharacter[] | undefined {
  const open: BidiCharacter[][] = [[]];
  for (const text of line.replace(/\u200c|\u200d/g, "")) {
    const isolated: BidiCharacter[] = [];
    if (text === "\u2069") open.pop();
    open.at(-1)?.push({ text, type: bidiClassOf(text), isolated });
    if ("\u2066\u2067\u2068".includes(text)) open.push(isolated);
    if (open.length === 0 || open.length > 1 + ISOLATE_DEPTH_MAX) return undefined;
  }
  return open.length === 1 ? open[0] : undefined;
}

/** Returns whether a character has a strong direction, as letters and direction marks do. */
export const isStrong = ({ type }: BidiCharacter): boolean => type === "L" || type === "R" || type === "AL";

/** Returns the direction of each strong character (a letter or a direction mark). */
export const strongDirections = (characters: readonly BidiCharacter[]): Direction[] =>
  characters.filter(isStrong).map(({ type }) => (type === "L" ? "L" : "R"));

/**
 * Returns the direction of the first letter or direction mark, or left to right if there is none (rules P2 and P3 of
 * the bidi algorithm).
 */
export const baseDirection = (characters: readonly BidiCharacter[]): Direction =>
  strongDirections(characters.filter(({ text }) => !EMBEDDING.includes(text)))[0] ?? "L";

/** Returns the direction in which an isolate's content is laid out (rules X5a to X5c of the bidi algorithm). */
export const isolateDirection = ({ text, isolated }: BidiCharacter): Direction =>
  text === "\u2068" ? baseDirection(isolated) : text === "\u2067" ? "R" : "L";

/** Returns all characters in logical order, including those nested in isolates. */
export function flattenIsolates(part: readonly BidiCharacter[], all: BidiCharacter[] = []): BidiCharacter[] {
  for (const character of part) {
    all.push(character);
    flattenIsolates(character.isolated, all);
  }
  return all;
}

/**
 * A representative character for each bidi class. `bidi-js` receives these instead of the real characters, so that
 * results do not depend on its Unicode version. It would also mistake an emoji for two Latin letters.
 */
const CLASS_REPRESENTATIVES: Readonly<Record<BidiClass, string>> = {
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

/**
 * Characters that are not replaced by a stand-in, because the bidi algorithm has specific rules for them: tabs,
 * brackets and embedding controls.
 */
const SPECIAL = /[\t()[\]{}\u202a\u202c\u202d]/;

/**
 * Returns all characters in visual order, from left to right, including those nested in isolates.
 *
 * `bidi-js` scans backwards from each digit to the preceding letter, and from the start of the line to each isolate, so
 * a hostile line would take quadratic time. To avoid that, each isolate is laid out separately, and each digit is
 * passed as two digits with the preceding letter between them, which leaves the embedding levels unchanged.
 */
export function toVisualOrder(part: readonly BidiCharacter[], base: Direction): BidiCharacter[] {
  const line = part.map(({ text, type }) => (SPECIAL.test(text) ? text : CLASS_REPRESENTATIVES[type]));
  let letter = CLASS_REPRESENTATIVES[base];
  let padded = "";
  const starts = part.map((character, at) => {
    const start = padded.length;
    if (isStrong(character)) letter = CLASS_REPRESENTATIVES[character.type];
    padded += character.type === "EN" ? `0${letter}0` : line[at];
    return start;
  });
  const { levels, paragraphs } = bidi.getEmbeddingLevels(padded, base === "L" ? "ltr" : "rtl");
  const unpadded = { levels: new Uint8Array(starts.map((at) => levels[at] ?? 0)), paragraphs };
  const order: BidiCharacter[] = [];
  for (const at of bidi.getReorderedIndices(line.join(""), unpadded)) {
    const one = part[at] as BidiCharacter;
    order.push(one);
    if (one.isolated.length > 0) order.push(...toVisualOrder(one.isolated, isolateDirection(one)));
  }
  return order;
}

/**
 * The characters that `bidiStructureKey` keeps as they are: those in `SPECIAL`, direction marks and isolate controls.
 */
const IN_SHAPE = /* @__PURE__ */ new RegExp(String.raw`${SPECIAL.source}|[\u061c\u200e\u200f\u2066-\u2069]`);
/**
 * Matches a run of words in one script, or a run of digits, in a line of stand-in characters. Either kind of run is
 * always displayed contiguously and in its own direction.
 */
const RUN = /([a\u05d0\u0627])(?:!?\1)+|([0\u0660])\2+/g;

/**
 * Returns a line's *shape*: its bidi structure, ignoring the spelling and length of its words and numbers. Lines with
 * the same shape, such as the lines of an invoice, are laid out alike.
 */
export function bidiStructureKey(part: readonly BidiCharacter[]): string {
  const line = flattenIsolates(part).map(({ text, type }) =>
    IN_SHAPE.test(text) ? text : CLASS_REPRESENTATIVES[type],
  );
  return line.join("").replace(RUN, "$1$2");
}

/** The approximate fixed cost of one call to `bidi-js`, measured in characters laid out. */
const CALL_COST = 8;
/**
 * The approximate number of bracket comparisons that cost as much as laying out one character. `bidi-js` compares each
 * closing bracket with the brackets that are still open.
 */
const COMPARISONS_PER_CHARACTER = 10;

/** Estimates the cost of laying out `part` with `toVisualOrder`, measured in characters. */
export function layoutCost(part: readonly BidiCharacter[]): number {
  const all = flattenIsolates(part);
  const count = (signs: string): number => all.filter(({ text }) => signs.includes(text)).length;
  return all.length + CALL_COST * (1 + count("\u2069")) + (count("([{") * count(")]}")) / COMPARISONS_PER_CHARACTER;
}
