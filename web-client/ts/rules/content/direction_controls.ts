/**
 * Decides whether the invisible direction controls in a text change how it reads. They can make "100" read as "001",
 * but Arabic and Hebrew need them. Start at `DirectionControlChecker`.
 *
 * Each line is laid out with and without its controls. Legitimate controls repair a line, so whatever they move ends up
 * in the order in which it was written. Any other reordering counts as misleading.
 */
import {
  baseDirection,
  type BidiCharacter,
  COMBINING,
  type Direction,
  strongDirections,
  layoutCost,
  toVisualOrder,
  EMBEDDING,
  flattenIsolates,
  isolateDirection,
  isStrong,
  parseLine,
  bidiStructureKey,
} from "./bidi.js";

/** The direction marks ALM, LRM and RLM, which act as invisible letters. */
const MARKS = String.raw`\u061c\u200e\u200f`;

/**
 * The direction marks and the four controls that open or close a bidi isolate, as the body of a regex character class.
 */
export const DIRECTION_CONTROLS = String.raw`${MARKS}\u2066-\u2069`;

/** The Unicode blocks of right-to-left scripts, as the body of a regex character class. */
export const RIGHT_TO_LEFT = String.raw`\u0590-\u08ff\ufb1d-\ufdff\ufe70-\ufefc\u{10800}-\u{10fff}\u{1e800}-\u{1efff}`;

/**
 * Matches a phone number wrapped in a left-to-right embedding or override, as address books copy it. This is the only
 * permitted use of an embedding or override.
 */
export const PASTED_PHONE =
  /(?<![^ \n])[\u202a\u202d]([+(\d][-+(). \xa0\u2011\d]{1,30}\d)\u202c(?![^ \r\n.,?!\u060c])/g;

/**
 * The maximum length of a line whose direction controls can be accepted. A longer line may be split for display (see
 * `splitIntoBlocks`), which could change what its controls reorder.
 */
export const LINE_LENGTH_MAX = 2_000;

const CONTROL = /* @__PURE__ */ new RegExp(`[${DIRECTION_CONTROLS}${EMBEDDING}]`);
const ISOLATE = /[\u2066-\u2069]/;
/**
 * Matches a character that can cause reordering. Text without one is displayed left to right, whatever other direction
 * marks it contains.
 */
export const CAN_REORDER = /* @__PURE__ */ new RegExp(String.raw`[${RIGHT_TO_LEFT}\u200f\u2067]`, "u");

const DIGIT = String.raw`[\d\xb2\xb3\xb9\u0660-\u0669\u06f0-\u06f9]`;
const SIGN = String.raw`[-+\u2010-\u2015\u2212]`;
const SPACE = String.raw`[ \xa0\u2009\u200a\u202f]`;
const CURRENCY = String.raw`[$\xa2-\xa5\u20a0-\u20cf]`;
/** A character class for Latin, Greek and Cyrillic letters. `UNCASED` is its counterpart for Hebrew and Arabic. */
export const CASED = String.raw`[A-Za-z\xc0-\xd6\xd8-\u02af\u0391-\u0481\u1e00-\u1eff]`;
const UNCASED = String.raw`[\u05d0-\u05ea\u0620-\u064a\u0671-\u06d3]`;
const UNCASED_WORD = /* @__PURE__ */ new RegExp(`${UNCASED}{2}`);

/**
 * Matches direction controls that no layout needs. They can smuggle data, or make a program parse a different value
 * from the one displayed.
 */
const NEEDLESS = /* @__PURE__ */ new RegExp(
  [
    // Four marks in a row, or an empty isolate.
    String.raw`[${MARKS}]{4}|[\u2066-\u2068][${MARKS}]*\u2069`,
    // Inside a word: "pay<LRM>pal". Hebrew and Arabic legitimately put a prefix directly before an isolate.
    `${CASED}[${COMBINING}]*[${DIRECTION_CONTROLS}]+${CASED}|${UNCASED}[${COMBINING}]*[${MARKS}]+${UNCASED}`,
    // Inside a number: `parseFloat` reads "1<LRM>000" as 1.
    `${DIGIT}[.,]?[${DIRECTION_CONTROLS}]+[.,]?${DIGIT}`,
  ].join("|"),
);
/**
 * Matches a direction mark in text without digits, or in a lone name such as "admin7<LRM>". Such a mark is legitimate
 * only if the text contains right-to-left letters.
 */
const STRAY_MARK = /* @__PURE__ */ new RegExp(
  String.raw`^(?!.*\d).*[${MARKS}]|^[A-Za-z][!-~]*[${MARKS}][!-~${MARKS}]*$`,
  "s",
);
const RIGHT_TO_LEFT_LETTER = /* @__PURE__ */ new RegExp(String.raw`(?!\u061c)[${RIGHT_TO_LEFT}]`, "u");
/**
 * Matches a space before a tab or the end of an isolate. A browser can move such a space to the end of the line, which
 * `toVisualOrder` does not model.
 */
const TRAILING_SPACE = /* @__PURE__ */ new RegExp(String.raw`${SPACE}[\t\u2069]`);

/** A separator between the digit groups of one number, as in "1,000", "12-34" or "1 000". */
const SEPARATOR = String.raw`(?:[.,:/'\u066b\u066c\u2019]|${SIGN}|${SPACE}(?=${DIGIT}{3}(?!${DIGIT})))`;
/** A decimal fraction without an integer part, such as ".50". */
const FRACTION = `[.,]${DIGIT}+(?!~|${SEPARATOR}?${DIGIT})`;
/** Matches a number with its sign and currency symbol, such as "-$1,000.50" or "40-", or a lone sign. */
const AMOUNT = /* @__PURE__ */ new RegExp(
  `(?:${SIGN}${CURRENCY}?)?(?:${FRACTION}|${DIGIT}+(?:${SEPARATOR}${DIGIT}+)*)${SIGN}?|${SIGN}`,
  "g",
);
/** Matches the dash in a range such as "30–50". It is replaced with "~" so that it is not mistaken for a minus sign. */
const RANGE_DASH = /* @__PURE__ */ new RegExp(String.raw`(?<=${DIGIT})\u2013(?=${DIGIT})`, "g");
const DATE = `(?:${DIGIT}{1,2}/){1,2}${DIGIT}{4}`;
const TIME = `${DIGIT}{1,2}(?::${DIGIT}{2}){1,2}`;
/**
 * Matches amounts whose parts Arabic displays from right to left: a date such as "5/3/2026", or a sign followed by
 * Arabic digits.
 */
const REVERSIBLE = /* @__PURE__ */ new RegExp(String.raw`^(?:${DATE}|${SIGN}[\u0660-\u0669\u066b\u066c]+)$`);
const SLASH_OR_SIGN = /* @__PURE__ */ new RegExp(`(/|${SIGN})`);
/**
 * Matches the start of a negative Persian price, which is written as a minus, the currency's name and then the digits.
 * The minus may legitimately be displayed next to the digits.
 */
const PERSIAN_PRICE = /* @__PURE__ */ new RegExp(String.raw`\u2212${UNCASED}+${SPACE}?(?=[\u06f0-\u06f9])`, "g");
/**
 * Matches text that consists only of dates and times, such as "5/3/2026, 13:00". It may be Arabic even though it has no
 * letter to indicate that.
 */
const ONLY_DATES = /* @__PURE__ */ new RegExp(
  String.raw`^${DATE}(?:(?:${SPACE}|[,\u060c\u2013~])+(?:${DATE}|${TIME}))*$`,
);
/**
 * Matches the gap between the digit groups of a phone or account number. Such groups run from left to right in every
 * script.
 */
const GROUP_GAP = /* @__PURE__ */ new RegExp(`^(?:${SPACE}|[()])*$`);
/** Matches a character that separates two words into different phrases: a comma, an isolate control or a digit. */
const PHRASE_END = /* @__PURE__ */ new RegExp(String.raw`[,\u060c\u2066-\u2069]|${DIGIT}`);

type BidiCharacters = readonly BidiCharacter[];

const ONE_DIGIT = /* @__PURE__ */ new RegExp(DIGIT);
const isDigit = ({ text }: BidiCharacter): boolean => ONE_DIGIT.test(text);
const visibleCharacters = (part: BidiCharacters): BidiCharacter[] => part.filter(({ text }) => !CONTROL.test(text));
/** Returns a string with one code unit per character, so that match indices are also indices into `part`. */
const textOf = (part: BidiCharacters): string => part.map(({ text }) => text[0]).join("");
const hasControl = (part: BidiCharacters): boolean => part.some(({ text }) => CONTROL.test(text));

interface NumericAmount {
  readonly text: string;
  readonly characters: BidiCharacters;
}

/**
 * Finds the amounts (numbers with their signs) in `part`, and maps each of their characters to the amount that contains
 * it.
 */
function findAmounts(part: BidiCharacters): Map<BidiCharacter, NumericAmount> {
  const amounts = new Map<BidiCharacter, NumericAmount>();
  for (const { 0: text, index } of textOf(part).matchAll(AMOUNT)) {
    const amount = { text, characters: part.slice(index, index + text.length) };
    for (const character of amount.characters) amounts.set(character, amount);
  }
  return amounts;
}

/**
 * Returns the direction in which a person would read `part`. This is the layout direction `base` if most letters have
 * that direction or the text consists only of dates, and otherwise the direction of the first letter.
 */
function readingDirection(part: BidiCharacters, base: Direction): Direction {
  const all = visibleCharacters(flattenIsolates(part));
  const outside = strongDirections(visibleCharacters(part));
  const letters = outside.length > 0 ? outside : strongDirections(all);
  const agreeing = letters.filter((direction) => direction === base);
  return agreeing.length > letters.length / 2 || ONLY_DATES.test(textOf(all)) ? base : (letters[0] ?? "L");
}

interface CharacterSwap {
  readonly one: BidiCharacter;
  readonly next: BidiCharacter;
  /** The characters that lie, in logical order, between the two characters whose displayed order is swapped. */
  readonly between: BidiCharacters;
  /** The direction in which the two swapped characters are displayed. */
  readonly direction: Direction;
}

/**
 * A line, or the content of a bidi isolate, in three orders: as written, as displayed, and as it would be displayed
 * without its direction controls.
 */
class LineLayouts {
  readonly #part: BidiCharacters;
  readonly #reading: Direction;
  readonly #written: BidiCharacters;
  readonly #shown: BidiCharacters;
  readonly #plain: BidiCharacters;
  /** Maps each isolated character to the control that opens its outermost isolate. */
  readonly #isolates = new Map<BidiCharacter, BidiCharacter>();

  constructor(part: BidiCharacters, base: Direction, reading: Direction) {
    this.#part = part;
    this.#reading = reading;
    this.#written = visibleCharacters(flattenIsolates(part));
    this.#shown = visibleCharacters(toVisualOrder(part, base));
    this.#plain = toVisualOrder(this.#written, reading);
    for (const outer of part) for (const inner of flattenIsolates(outer.isolated)) this.#isolates.set(inner, outer);
  }

  /** Whether the visual order is the same with and without the direction controls. */
  get isOrderUnchanged(): boolean {
    return this.#shown.every((character, at) => character === this.#plain[at]);
  }

  isMisleading(): boolean {
    return this.#changesAmount() || this.#swapsAmounts() || this.#swapsLetters();
  }

  /**
   * Returns whether the controls change how an amount reads. For example, "Pay <RLM>-40" displays "40-", and "Pay
   * 1<RLM>, 00" displays "100".
   */
  #changesAmount(): boolean {
    const shown = findAmounts(this.#shown);
    const plain = findAmounts(this.#plain);
    const written = findAmounts(this.#written);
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

  /**
   * Returns whether the controls misleadingly swap two amounts, as when "Pay <RLM>10 50" displays "50 10". The ends of
   * a range may be swapped, because it means the same either way, and a sign may always appear on the left.
   */
  #swapsAmounts(): boolean {
    const amounts = findAmounts(this.#written);
    return this.#findSwaps([...amounts.keys()]).some(({ one, next, between, direction }) => {
      const gap = textOf(visibleCharacters(between));
      if (amounts.get(one) === amounts.get(next) || gap === "~" || (!isDigit(one) && direction === "L")) return false;
      return direction !== (isDigit(one) && isDigit(next) && GROUP_GAP.test(gap) ? "L" : this.#reading);
    });
  }

  /**
   * Returns whether the controls misleadingly reorder letters or words, as when "<RLM>Ann <RLM>pays <RLM>Ben" displays
   * "Ben pays Ann".
   */
  #swapsLetters(): boolean {
    return this.#findSwaps(this.#written.filter(isStrong)).some(({ one, next, between, direction }) => {
      const [own, other] = strongDirections([one, next]);
      return direction !== (own === other && !PHRASE_END.test(textOf(between)) ? own : this.#reading);
    });
  }

  /**
   * Returns the adjacent pairs in `sequence` whose visual order the controls reverse. Pairs inside the same isolate are
   * skipped, because each isolate is checked separately.
   */
  #findSwaps(sequence: BidiCharacters): CharacterSwap[] {
    const all = flattenIsolates(this.#part);
    const written = createPositionLookup(all);
    const shown = createPositionLookup(this.#shown);
    const plain = createPositionLookup(this.#plain);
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

function createPositionLookup(part: BidiCharacters): (character: BidiCharacter) => number {
  const positions = new Map(part.map((character, index) => [character, index]));
  return (character) => positions.get(character) ?? -1;
}

/** Returns whether the first word outside any bidi isolate is in a right-to-left script. */
export function startsRightToLeft(line: string): boolean {
  const outside = visibleCharacters(parseLine(line.slice(0, LINE_LENGTH_MAX)) ?? []).filter(
    ({ type }) => type !== "NSM",
  );
  const start = outside.findIndex(isStrong);
  return UNCASED_WORD.test(textOf(outside.slice(start, start + 2)));
}

/** The budget for checking the direction controls of one post, measured in characters laid out. */
const BUDGET = 3_000;
/**
 * The cost of scanning one character without laying it out, as a fraction of the cost of laying it out. Each line also
 * costs one unit.
 */
const READING_COST = 1 / 5;
/**
 * The fixed budget cost of checking any string, however short, because a data part can contain thousands of strings.
 */
const TEXT_COST = 8;

/**
 * Checks the strings of one post for misleading direction controls. Bidi layout is far slower than the other text
 * checks, so all the strings share one budget. Once it runs out, any remaining controls count as misleading.
 */
export class DirectionControlChecker {
  #budget = BUDGET;
  /**
   * The line shapes (see `bidiStructureKey`) in which the controls are known to reorder nothing. Further lines with one
   * of these shapes need no layout.
   */
  readonly #unmoved = new Set<string>();

  /**
   * Returns whether `text` contains direction controls that could mislead a reader. Assumes that the text is displayed
   * on its own, as with `dir="auto"`.
   */
  hasMisleadingControls(text: string): boolean {
    if (!CONTROL.test(text)) return false;
    if (NEEDLESS.test(text) || (STRAY_MARK.test(text) && !RIGHT_TO_LEFT_LETTER.test(text))) return true;
    const canReorder = CAN_REORDER.test(text);
    if (!canReorder && !ISOLATE.test(text)) return false;
    const written = text.replace(RANGE_DASH, "~").split(/\r?\n/);
    if (written.some((line) => line.length > LINE_LENGTH_MAX && CONTROL.test(line))) return true;
    if (!this.#spendBudget(TEXT_COST + text.length * READING_COST + written.length)) return true;
    const lines = written.map(parseLine);
    if (!lines.every((line) => line !== undefined)) return true;
    return canReorder && (TRAILING_SPACE.test(text) || this.#areLinesMisleading(lines));
  }

  #areLinesMisleading(lines: readonly BidiCharacters[]): boolean {
    const whole = ([] as BidiCharacter[]).concat(...lines);
    const all = flattenIsolates(whole);
    const isolates = all.filter(({ isolated }) => isolated.length > 0);
    // Text that `toVisualOrder` cannot lay out reliably cannot be checked, so it counts as misleading.
    if (all.some(({ type }) => type === "unknown") || isolates.some(({ isolated }) => textOf(isolated).includes("\t")))
      return true;
    const base = baseDirection(whole);
    const reading = readingDirection(whole, base);
    // A page can take the base direction from the whole text or from each line, so check both.
    const misleadsAlone = (line: BidiCharacters): boolean => {
      if (!hasControl(line)) return false;
      const ownBase = baseDirection(line);
      const ownReading = readingDirection(line, ownBase);
      return (ownBase !== base || ownReading !== reading) && this.#isMisleading(line, ownBase, ownReading);
    };
    return (
      lines.some((line) => this.#isMisleading(line, base, reading) || misleadsAlone(line)) ||
      isolates.some((start) => this.#isMisleading(start.isolated, isolateDirection(start)))
    );
  }

  #isMisleading(part: BidiCharacters, base: Direction, reading = readingDirection(part, base)): boolean {
    if (base === reading && !hasControl(part)) return false;
    const shape = base + reading + bidiStructureKey(part);
    if (this.#unmoved.has(shape)) return false;
    if (!this.#spendBudget(layoutCost(part))) return true;
    const layouts = new LineLayouts(part, base, reading);
    if (!layouts.isOrderUnchanged) return layouts.isMisleading();
    this.#unmoved.add(shape);
    return false;
  }

  #spendBudget(cost: number): boolean {
    this.#budget -= cost;
    return this.#budget >= 0;
  }
}
