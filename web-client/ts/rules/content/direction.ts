/**
 * Direction controls can make "100" read as "001", but Arabic and Hebrew need them. This file judges whether the invisible direction
 * controls of a text change how it reads. Start at `DirectionCheck`.
 *
 * It draws each line with its controls and without them. Honest controls repair a line: whatever they move ends up as it was written.
 * Any other move misleads.
 */
import {
  baseDirection,
  type Character,
  COMBINING,
  type Direction,
  directionsOf,
  drawingCost,
  drawn,
  EMBEDDING,
  flat,
  isolateDirection,
  isStrong,
  parseLine,
  shapeOf,
} from "./bidi.js";

/** A mark is an invisible letter: ALM, LRM or RLM. */
const MARKS = String.raw`\u061c\u200e\u200f`;

/** The marks, and the four characters that begin or end an isolate. */
export const DIRECTION_CONTROLS = String.raw`${MARKS}\u2066-\u2069`;

/** The blocks of the scripts that are written from right to left. */
export const RIGHT_TO_LEFT = String.raw`\u0590-\u08ff\ufb1d-\ufdff\ufe70-\ufefc\u{10800}-\u{10fff}\u{1e800}-\u{1efff}`;

/** Address books copy a phone number inside a left-to-right embedding or override. No other one is allowed. */
export const PASTED_PHONE =
  /(?<![^ \n])[\u202a\u202d]([+(\d][-+(). \xa0\u2011\d]{1,30}\d)\u202c(?![^ \r\n.,?!\u060c])/g;

/** A page may cut a longer line (see `textBlocks`), and its controls could then move something else. */
export const LINE_LENGTH_MAX = 2_000;

const CONTROL = /* @__PURE__ */ new RegExp(`[${DIRECTION_CONTROLS}${EMBEDDING}]`);
const ISOLATE = /[\u2066-\u2069]/;
/** Without one of these, a text is drawn from left to right, whatever marks it has. */
export const CAN_REORDER = /* @__PURE__ */ new RegExp(String.raw`[${RIGHT_TO_LEFT}\u200f\u2067]`, "u");

const DIGIT = String.raw`[\d\xb2\xb3\xb9\u0660-\u0669\u06f0-\u06f9]`;
const SIGN = String.raw`[-+\u2010-\u2015\u2212]`;
const SPACE = String.raw`[ \xa0\u2009\u200a\u202f]`;
const CURRENCY = String.raw`[$\xa2-\xa5\u20a0-\u20cf]`;
/** A Latin, Greek or Cyrillic letter; a Hebrew or Arabic one. */
export const CASED = String.raw`[A-Za-z\xc0-\xd6\xd8-\u02af\u0391-\u0481\u1e00-\u1eff]`;
const UNCASED = String.raw`[\u05d0-\u05ea\u0620-\u064a\u0671-\u06d3]`;
const UNCASED_WORD = /* @__PURE__ */ new RegExp(`${UNCASED}{2}`);

/** Controls that no layout needs. They can carry data, or make a program read another value. */
const NEEDLESS = /* @__PURE__ */ new RegExp(
  [
    // Four marks in a row, or an isolate without content.
    String.raw`[${MARKS}]{4}|[\u2066-\u2068][${MARKS}]*\u2069`,
    // Inside a word: "pay<LRM>pal". Hebrew and Arabic do put a prefix directly before an isolate.
    `${CASED}[${COMBINING}]*[${DIRECTION_CONTROLS}]+${CASED}|${UNCASED}[${COMBINING}]*[${MARKS}]+${UNCASED}`,
    // Inside a number: `parseFloat` reads "1<LRM>000" as 1.
    `${DIGIT}[.,]?[${DIRECTION_CONTROLS}]+[.,]?${DIGIT}`,
  ].join("|"),
);
/** A mark in a text without digits, or in a lone name: "admin7<LRM>". Only a text with right-to-left letters needs one. */
const STRAY_MARK = /* @__PURE__ */ new RegExp(
  String.raw`^(?!.*\d).*[${MARKS}]|^[A-Za-z][!-~]*[${MARKS}][!-~${MARKS}]*$`,
  "s",
);
const RIGHT_TO_LEFT_LETTER = /* @__PURE__ */ new RegExp(String.raw`(?!\u061c)[${RIGHT_TO_LEFT}]`, "u");
/** A screen can move such a space to the end of the line, and `drawn` does not. */
const TRAILING_SPACE = /* @__PURE__ */ new RegExp(String.raw`${SPACE}[\t\u2069]`);

/** What continues a number: "1,000", "12-34", "1 000". */
const SEPARATOR = String.raw`(?:[.,:/'\u066b\u066c\u2019]|${SIGN}|${SPACE}(?=${DIGIT}{3}(?!${DIGIT})))`;
/** ".50" */
const FRACTION = `[.,]${DIGIT}+(?!~|${SEPARATOR}?${DIGIT})`;
/** A number with its signs, such as "-$1,000.50" or "40-"; or a sign alone. */
const AMOUNT = /* @__PURE__ */ new RegExp(
  `(?:${SIGN}${CURRENCY}?)?(?:${FRACTION}|${DIGIT}+(?:${SEPARATOR}${DIGIT}+)*)${SIGN}?|${SIGN}`,
  "g",
);
/** The dash in "30–50" is no minus sign, so it is read as "~". */
const RANGE_DASH = /* @__PURE__ */ new RegExp(String.raw`(?<=${DIGIT})\u2013(?=${DIGIT})`, "g");
const DATE = `(?:${DIGIT}{1,2}/){1,2}${DIGIT}{4}`;
const TIME = `${DIGIT}{1,2}(?::${DIGIT}{2}){1,2}`;
/** Arabic writes these from right to left: "5/3/2026", and a sign before Arabic digits. */
const REVERSIBLE = /* @__PURE__ */ new RegExp(String.raw`^(?:${DATE}|${SIGN}[\u0660-\u0669\u066b\u066c]+)$`);
const SLASH_OR_SIGN = /* @__PURE__ */ new RegExp(`(/|${SIGN})`);
/** Persian writes a minus, the currency's name, and then the digits. A screen can show that minus beside the digits. */
const PERSIAN_PRICE = /* @__PURE__ */ new RegExp(String.raw`\u2212${UNCASED}+${SPACE}?(?=[\u06f0-\u06f9])`, "g");
/** "5/3/2026, 13:00" has no letter to show that it is Arabic. */
const ONLY_DATES = /* @__PURE__ */ new RegExp(
  String.raw`^${DATE}(?:(?:${SPACE}|[,\u060c\u2013~])+(?:${DATE}|${TIME}))*$`,
);
/** What stands between the groups of a phone number or an account number. Every script writes those from left to right. */
const GROUP_GAP = /* @__PURE__ */ new RegExp(`^(?:${SPACE}|[()])*$`);
/** What parts two words so that they are no phrase. */
const PHRASE_END = /* @__PURE__ */ new RegExp(String.raw`[,\u060c\u2066-\u2069]|${DIGIT}`);

type Characters = readonly Character[];

const ONE_DIGIT = /* @__PURE__ */ new RegExp(DIGIT);
const isDigit = ({ text }: Character): boolean => ONE_DIGIT.test(text);
const visible = (part: Characters): Character[] => part.filter(({ text }) => !CONTROL.test(text));
/** One code unit for each character, so that a match's index is a character's. */
const textOf = (part: Characters): string => part.map(({ text }) => text[0]).join("");
const hasControl = (part: Characters): boolean => part.some(({ text }) => CONTROL.test(text));

interface Amount {
  readonly text: string;
  readonly characters: Characters;
}

/** Maps each character of an amount to that whole amount. */
function amountsIn(part: Characters): Map<Character, Amount> {
  const amounts = new Map<Character, Amount>();
  for (const { 0: text, index } of textOf(part).matchAll(AMOUNT)) {
    const amount = { text, characters: part.slice(index, index + text.length) };
    for (const character of amount.characters) amounts.set(character, amount);
  }
  return amounts;
}

/** A person reads in the direction of the first letter. The screen's direction can differ, and she follows it if most letters do. */
function readingDirection(part: Characters, base: Direction): Direction {
  const all = visible(flat(part));
  const outside = directionsOf(visible(part));
  const letters = outside.length > 0 ? outside : directionsOf(all);
  const agreeing = letters.filter((direction) => direction === base);
  return agreeing.length > letters.length / 2 || ONLY_DATES.test(textOf(all)) ? base : (letters[0] ?? "L");
}

interface Swap {
  readonly one: Character;
  readonly next: Character;
  /** What is written between them. */
  readonly between: Characters;
  /** In which direction the screen shows them. */
  readonly direction: Direction;
}

/** A line or an isolate's content in three orders: as it is written, as it is shown, and as it would be shown without controls. */
class Layouts {
  readonly #part: Characters;
  readonly #reading: Direction;
  readonly #written: Characters;
  readonly #shown: Characters;
  readonly #plain: Characters;
  /** The start of the outermost isolate around a character. */
  readonly #isolates = new Map<Character, Character>();

  constructor(part: Characters, base: Direction, reading: Direction) {
    this.#part = part;
    this.#reading = reading;
    this.#written = visible(flat(part));
    this.#shown = visible(drawn(part, base));
    this.#plain = drawn(this.#written, reading);
    for (const outer of part) for (const inner of flat(outer.isolated)) this.#isolates.set(inner, outer);
  }

  /** Whether the controls move nothing. */
  get isUnmoved(): boolean {
    return this.#shown.every((character, at) => character === this.#plain[at]);
  }

  misleads(): boolean {
    return this.#changesAmount() || this.#swapsAmounts() || this.#swapsLetters();
  }

  /** "Pay <RLM>-40" shows "40-", and "Pay 1<RLM>, 00" shows "100". */
  #changesAmount(): boolean {
    const shown = amountsIn(this.#shown);
    const plain = amountsIn(this.#plain);
    const written = amountsIn(this.#written);
    const prices = textOf(this.#written).matchAll(PERSIAN_PRICE);
    const negative = new Set(Array.from(prices, (price) => this.#written[price.index + price[0].length]));
    return [...new Set(written.values())].some(({ text, characters }) => {
      const forms: (string | undefined)[] = [text];
      if (REVERSIBLE.test(text)) forms.push(text.split(SLASH_OR_SIGN).reverse().join(""));
      if (negative.has(characters[0])) forms.push(`\u2212${text}`);
      return characters
        .filter(isDigit)
        .some((digit) => ![...forms, plain.get(digit)?.text].includes(shown.get(digit)?.text));
    });
  }

  /** "Pay <RLM>10 50" shows "50 10". A range means the same from either end, and a sign may always stand on the left. */
  #swapsAmounts(): boolean {
    const amounts = amountsIn(this.#written);
    return this.#swaps([...amounts.keys()]).some(({ one, next, between, direction }) => {
      const gap = textOf(visible(between));
      if (amounts.get(one) === amounts.get(next) || gap === "~" || (!isDigit(one) && direction === "L")) return false;
      return direction !== (isDigit(one) && isDigit(next) && GROUP_GAP.test(gap) ? "L" : this.#reading);
    });
  }

  /** "<RLM>Ann <RLM>pays <RLM>Ben" shows "Ben pays Ann". */
  #swapsLetters(): boolean {
    return this.#swaps(this.#written.filter(isStrong)).some(({ one, next, between, direction }) => {
      const [own, other] = directionsOf([one, next]);
      return direction !== (own === other && !PHRASE_END.test(textOf(between)) ? own : this.#reading);
    });
  }

  /** The neighbours in a sequence that the controls swap. Those within one isolate are judged with that isolate. */
  #swaps(sequence: Characters): Swap[] {
    const all = flat(this.#part);
    const written = positionsIn(all);
    const shown = positionsIn(this.#shown);
    const plain = positionsIn(this.#plain);
    return sequence.flatMap((one, index) => {
      const next = sequence[index + 1];
      if (next === undefined || (this.#isolates.has(one) && this.#isolates.get(one) === this.#isolates.get(next)))
        return [];
      const isLeft = shown(one) < shown(next);
      const wasLeft = plain(one) < plain(next);
      if (isLeft === wasLeft) return [];
      return { one, next, between: all.slice(written(one) + 1, written(next)), direction: isLeft ? "L" : "R" };
    });
  }
}

function positionsIn(part: Characters): (character: Character) => number {
  const positions = new Map(part.map((character, index) => [character, index]));
  return (character) => positions.get(character) ?? -1;
}

/** Whether the first word outside the isolates is written from right to left. */
export function beginsRightToLeft(line: string): boolean {
  const outside = visible(parseLine(line.slice(0, LINE_LENGTH_MAX)) ?? []).filter(({ type }) => type !== "NSM");
  const start = outside.findIndex(isStrong);
  return UNCASED_WORD.test(textOf(outside.slice(start, start + 2)));
}

/** How many characters are laid out for one post. */
const BUDGET = 3_000;
/** What it costs to read a character without laying it out. A line counts as one character that is laid out. */
const READING_COST = 1 / 5;
/** What any text costs, however short. Data can have thousands of strings. */
const TEXT_COST = 8;

/**
 * Judges the texts of one post. A layout takes far longer than the other rules for text, so they share a budget. Controls that it does not
 * cover count as misleading.
 */
export class DirectionCheck {
  #budget = BUDGET;
  /** The shapes in which the controls move nothing. A further line of such a shape needs no layout. */
  readonly #unmoved = new Set<string>();

  /** Whether a text has direction controls that can mislead. It assumes that the text is shown alone, as with `dir="auto"`. */
  misdirects(text: string): boolean {
    if (!CONTROL.test(text)) return false;
    if (NEEDLESS.test(text) || (STRAY_MARK.test(text) && !RIGHT_TO_LEFT_LETTER.test(text))) return true;
    const canReorder = CAN_REORDER.test(text);
    if (!canReorder && !ISOLATE.test(text)) return false;
    const written = text.replace(RANGE_DASH, "~").split(/\r?\n/);
    if (written.some((line) => line.length > LINE_LENGTH_MAX && CONTROL.test(line))) return true;
    if (!this.#spend(TEXT_COST + text.length * READING_COST + written.length)) return true;
    const lines = written.map(parseLine);
    if (!lines.every((line) => line !== undefined)) return true;
    return canReorder && (TRAILING_SPACE.test(text) || this.#linesMislead(lines));
  }

  #linesMislead(lines: readonly Characters[]): boolean {
    const whole = ([] as Character[]).concat(...lines);
    const all = flat(whole);
    const isolates = all.filter(({ isolated }) => isolated.length > 0);
    // Nothing can be said of a text that `drawn` cannot lay out.
    if (all.some(({ type }) => type === "unknown") || isolates.some(({ isolated }) => textOf(isolated).includes("\t")))
      return true;
    const base = baseDirection(whole);
    const reading = readingDirection(whole, base);
    // A page can take the direction from the whole text, or from each line.
    const misleadsAlone = (line: Characters): boolean => {
      if (!hasControl(line)) return false;
      const ownBase = baseDirection(line);
      const ownReading = readingDirection(line, ownBase);
      return (ownBase !== base || ownReading !== reading) && this.#misleads(line, ownBase, ownReading);
    };
    return (
      lines.some((line) => this.#misleads(line, base, reading) || misleadsAlone(line)) ||
      isolates.some((start) => this.#misleads(start.isolated, isolateDirection(start)))
    );
  }

  #misleads(part: Characters, base: Direction, reading = readingDirection(part, base)): boolean {
    if (base === reading && !hasControl(part)) return false;
    const shape = base + reading + shapeOf(part);
    if (this.#unmoved.has(shape)) return false;
    if (!this.#spend(drawingCost(part))) return true;
    const layouts = new Layouts(part, base, reading);
    if (!layouts.isUnmoved) return layouts.misleads();
    this.#unmoved.add(shape);
    return false;
  }

  #spend(cost: number): boolean {
    this.#budget -= cost;
    return this.#budget >= 0;
  }
}
