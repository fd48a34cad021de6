/**
 * Invisible controls can reorder a text, and only the drawn order shows whether they do. This file says in which order a screen draws a
 * line: Unicode's bidirectional algorithm, https://www.unicode.org/reports/tr9/, whose names for classes and rules this file uses. Start at
 * `drawn`. It knows only common characters, so that it needs none of Unicode's tables.
 */

/** The common combining marks. */
export const COMBINING = String.raw`\u0300-\u036f\u0483-\u0489\u0591-\u05bd\u05bf\u05c1\u05c2\u05c4\u05c5\u05c7\u0610-\u061a\u064b-\u065f\u0670\u06d6-\u06dc\u06df-\u06e4\u0730-\u074a\u08e3-\u0902\u0e31\u0e34-\u0e3a\u0e47-\u0e4e\u0eb4-\u0ebc\u0ec8-\u0ecd\u0f90-\u0fbc\u1ab0-\u1aff\u1dc0-\u1dff\u20d0-\u20ff\u2de0-\u2dff\ufe20-\ufe2f`;

/** The first match counts. */
const CLASSES = {
  /** Left-to-right letters and their mark. The embedding around a phone number acts like that mark. */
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
const OPEN_BRACKETS_MAX = 63;

/** Returns the characters outside the isolates, without joiners; `undefined` if an isolate is unbalanced or too deep. */
export function parseLine(line: string): Character[] | undefined {
  const names = Object.keys(CLASSES) as (keyof typeof CLASSES)[];
  const open: Character[][] = [[]];
  for (const text of line.replace(/\u200c|\u200d/g, "")) {
    const isolated: Character[] = [];
    if (text === "\u2069") open.pop();
    open.at(-1)?.push({ text, type: names.find((name) => CLASSES[name].test(text)) ?? "unknown", isolated });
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

/** Yields the start and end of each longest run of items that pass a test. */
function* runs<T>(items: readonly T[], test: (item: T) => boolean): Generator<[number, number]> {
  for (let start = 0, end = 0; end <= items.length; end += 1) {
    if (end < items.length && test(items[end] as T)) continue;
    if (end > start) yield [start, end];
    start = end + 1;
  }
}

/** W1 to W7: a number takes in its separators and units, and follows the letter before it. Only L, R, EN, AN and NI remain. */
function resolveNumbers(characters: readonly Character[], base: Direction): BidiClass[] {
  const types = characters.map(({ type }) => type);
  const lastLetter: BidiClass[] = [];
  for (const [at, type] of types.entries()) {
    lastLetter.push(["L", "R", "AL"].includes(type) ? type : (lastLetter.at(-1) ?? base));
    if (type === "NSM") types[at] = types[at - 1] ?? base;
    if (type === "EN" && lastLetter[at] === "AL") types[at] = "AN";
    if (type === "AL") types[at] = "R";
  }
  for (const [at, type] of types.entries()) {
    const around = types[at - 1] === types[at + 1] && types[at - 1];
    if ((around === "EN" && (type === "ES" || type === "CS")) || (around === "AN" && type === "CS")) types[at] = around;
  }
  for (const [start, end] of runs(types, (type) => type === "ET"))
    if (types[start - 1] === "EN" || types[end] === "EN") types.fill("EN", start, end);
  return types.map((type, at) => {
    if (type === "EN" && lastLetter[at] === "L") return "L";
    return ["L", "R", "EN", "AN"].includes(type) ? type : "NI";
  });
}

/** BD16: the positions of each pair of brackets, in the order in which they open. No pair spans an embedding. */
function bracketPairs(characters: readonly Character[]): [number, number][] {
  const pairs: [number, number][] = [];
  const open: { readonly at: number; readonly closer: string }[] = [];
  for (const [at, { text }] of characters.entries()) {
    if (EMBEDDING.includes(text)) open.length = 0;
    if ("([{".includes(text)) open.push({ at, closer: ")]}".charAt("([{".indexOf(text)) });
    if (open.length > OPEN_BRACKETS_MAX) return [];
    const depth = open.findLastIndex(({ closer }) => closer === text);
    const [opener] = depth < 0 ? [] : open.splice(depth);
    if (opener) pairs.push([opener.at, at]);
  }
  return pairs.sort(([one], [other]) => one - other);
}

/** N0 to N2: brackets and other neutrals go against the base direction only if what surrounds them does. A number counts as R. */
function resolveNeutrals(characters: readonly Character[], types: readonly BidiClass[], base: Direction): BidiClass[] {
  const sides = types.map((type) => (type === "EN" || type === "AN" ? "R" : type));
  for (const [start, end] of bracketPairs(characters)) {
    const inside = sides.slice(start, end);
    if (inside.every((side) => side === "NI")) continue;
    let before = start;
    while (sides[before] === "NI") before -= 1;
    sides[start] = sides[end] = inside.includes(base) ? base : (sides[before] ?? base);
  }
  for (const [start, end] of runs(sides, (side) => side === "NI"))
    sides.fill(sides[start - 1] === sides[end] ? (sides[end] ?? base) : base, start, end);
  return sides;
}

/** Returns all characters from left to right, also those in isolates. */
export function drawn(characters: readonly Character[], base: Direction): Character[] {
  const types = resolveNumbers(characters, base);
  const sides = resolveNeutrals(characters, types, base);
  // I1, I2 and L1. An odd level runs from right to left.
  const placed = characters.map((character, at) => {
    const side = character.text === "\t" ? base : sides[at];
    const isNested = types[at] === "EN" || types[at] === "AN" || (side === "L" && base === "R");
    return { character, level: isNested ? 2 : Number(side === "R") };
  });
  // L2.
  for (const lowest of [2, 1])
    for (const [start, end] of runs(placed, ({ level }) => level >= lowest))
      for (const [offset, item] of placed.slice(start, end).entries()) placed[end - 1 - offset] = item;
  const order: Character[] = [];
  for (const { character } of placed) {
    order.push(character);
    if (character.isolated.length === 0) continue;
    for (const inner of drawn(character.isolated, isolateDirection(character))) order.push(inner);
  }
  return order;
}
