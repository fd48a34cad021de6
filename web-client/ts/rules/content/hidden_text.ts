/**
 * Detects and reveals hidden text, which a person cannot see even though a model reads it and the post's signature
 * covers it. All code that displays a post uses this file's `HiddenTextMarker`, so there is a single rule. The rule
 * lists code points instead of using Unicode properties, on which an old browser and a recent Node version disagree.
 */
import { COMBINING } from "./bidi.js";
import { DIRECTION_CONTROLS, DirectionControlChecker, PASTED_PHONE } from "./direction_controls.js";

/**
 * The invisible characters other than `DIRECTION_CONTROLS`, as the body of a regex character class: control and format
 * characters, fillers, variation selectors, tags, private-use characters and noncharacters.
 */
export const INVISIBLE = [
  String.raw`\0-\x08\v\f\x0e-\x1f\x7f-\x9f\xad\u034f\u115f\u1160\u17b4\u17b5\u180b-\u180f\u200b-\u200d\u2028-\u202e\u2060-\u2065`,
  String.raw`\u206a-\u206f\u2800\u3164\ud800-\uf8ff\ufdd0-\ufdef\ufe00-\ufe0f\ufeff\uffa0\ufff0-\ufffc\ufffe\uffff\u{110bd}\u{110cd}`,
  String.raw`\u{13430}-\u{13442}\u{16fe4}\u{1bca0}-\u{1bca3}\u{1d159}\u{1d173}-\u{1d17a}\u{1fffe}\u{1ffff}\u{2fffe}\u{2ffff}\u{3fffe}-\u{10ffff}`,
].join("");

const HIDDEN = String.raw`\r(?!\n)|[${INVISIBLE}]|[\u2000-\u200a\u205f]{2}`;
const EMOJI = String.raw`[\xa9\xae\u203c\u2049\u2122\u2139\u2194-\u21aa\u231a-\u23ff\u24c2\u25aa-\u27bf\u2934\u2935\u2b05-\u2b55\u3030\u303d\u3297\u3299\u{1f000}-\u{1faff}]`;
const ARABIC = String.raw`\u0620-\u065f\u066e-\u06d5\u0750-\u077f`;

const toTagCharacters = (text: string): string =>
  String.fromCodePoint(...Array.from(text, (tag) => 0xe0000 + tag.charCodeAt(0)));

/**
 * Patterns for legitimate uses of invisible characters, such as emoji sequences. Each starts with a visible character
 * and leaves no space for a hidden message.
 */
const ORDINARY = [
  `\u{1f3f4}(?:${["gbeng", "gbsct", "gbwls"].map(toTagCharacters).join("|")})\u{e007f}`,
  String.raw`[\d#*]\ufe0f\u20e3`,
  String.raw`${EMOJI}[\ufe0e\ufe0f]?(?:\u200d(?=${EMOJI}))?`,
  // In order: Arabic and Indic scripts; a Persian suffix on a foreign word or a number; Thai, Lao, Myanmar and Khmer.
  String.raw`[${ARABIC}\u0900-\u0dff][\u200c\u200d]`,
  String.raw`[A-Za-z\d\u06f0-\u06f9]\u200c(?=[${ARABIC}])`,
  String.raw`[\u0e01-\u0edf\u1000-\u109f\u1780-\u17b3\u17b6-\u17dd][\u200b\u200c]`,
].join("|");

const RUNS = new RegExp(`((?:${HIDDEN}|[${DIRECTION_CONTROLS}])+)|${ORDINARY}`, "gu");
const ONLY_DIRECTION = new RegExp(`^[${DIRECTION_CONTROLS}]*$`);

/**
 * Matches more than eight combining marks on one letter, which no language needs. The excess marks overflow the line
 * and slow down layout.
 */
const STACKED_MARKS = /([\p{M}\u200b-\u200d]{8})([\p{M}\u200b-\u200d]+)/gu;
const STACKED_COMMON_MARKS = new RegExp(String.raw`[${COMBINING}\u200b-\u200d]{9}`);

/**
 * The amount of consecutive whitespace, in lines or in characters, that is enough to push the rest of a text out of
 * view.
 */
const GAP = { lines: 12, characters: 160 };
const BLANKS = new RegExp(String.raw`[\s${DIRECTION_CONTROLS}]{${GAP.lines},}`, "g");
const isWideGap = (blanks: string): boolean => blanks.length >= GAP.characters || blanks.split("\n").length > GAP.lines;

/**
 * Returns the visible placeholder for a run of hidden characters, such as `⟨U+202E⟩`. Only the first code point is
 * spelled out, because a model could decode a full list that a person cannot.
 */
function formatPlaceholder(run: string): string {
  const [first = "", ...more] = run;
  const code = `U+${first.codePointAt(0)?.toString(16).toUpperCase().padStart(4, "0")}`;
  return more.length === 0 ? `⟨${code}⟩` : `⟨${code} and ${more.length} more hidden⟩`;
}

/**
 * Matches anything other than printable ASCII and single spaces or newlines. Most text has no match and needs no
 * further checks.
 */
const UNUSUAL = /[^!-~ \n]|\s\s/;
const JSON_STRING = /"[^"\\]*(?:\\.[^"\\]*)*"/g;

/** Matches text whose first letter is Latin, which is displayed left to right even with `dir="auto"`. */
const STARTS_LATIN = /^[ -~]*?[A-Za-z]/;
/** A prefix that makes the direction check treat a text as laid out from left to right. */
const LATIN_START = "a ";

function hasInvisible(text: string): boolean {
  // `matchAll` would clone the large regex for every string, and a post can have thousands.
  RUNS.lastIndex = 0;
  for (let match = RUNS.exec(text); match !== null; match = RUNS.exec(text))
    if (!ONLY_DIRECTION.test(match[1] ?? "")) return true;
  return false;
}

/**
 * Detects and reveals hidden text in the strings of one post. Results are cached per string, and all the strings share
 * one budget for checking direction controls.
 */
export class HiddenTextMarker {
  readonly #directions = new DirectionControlChecker();
  readonly #verdicts = new Map<string, boolean>();
  readonly #placeholders = new Map<string, string>();

  /**
   * Returns whether `text` contains hidden content. The result is the same in every runtime, so a verdict on a post can
   * depend on it.
   */
  hasHidden(text: string): boolean {
    if (!UNUSUAL.test(text)) return false;
    const verdict =
      this.#verdicts.get(text) ??
      (hasInvisible(text.replace(PASTED_PHONE, "$1")) ||
        STACKED_COMMON_MARKS.test(text) ||
        text.match(BLANKS)?.some(isWideGap) ||
        this.#directions.hasMisleadingControls(text));
    this.#verdicts.set(text, verdict);
    return verdict;
  }

  /** Replaces hidden characters with visible placeholders. See {@link markHidden}. */
  mark(text: string): string {
    if (!UNUSUAL.test(text)) return text;
    const hasStack = text.search(STACKED_MARKS) >= 0;
    if (!this.hasHidden(text) && !hasStack) return text;
    // A direction mark could reorder the letters and digits of a placeholder, so once a text needs any placeholder, all
    // its direction marks are replaced too.
    const noted = text.replace(RUNS, (match, run: string | undefined) =>
      run === undefined ? match : this.#cachedPlaceholder(run),
    );
    const low = hasStack
      ? noted.replace(STACKED_MARKS, (_, kept: string, run: string) => kept + formatPlaceholder(run))
      : noted;
    return low.replace(BLANKS, (blanks) => (isWideGap(blanks) ? formatPlaceholder(blanks) : blanks));
  }

  /**
   * Like `mark`, but for JSON data. A page displays data from left to right, but displays a quotation of it with
   * automatic direction, so both layouts are checked.
   */
  markHiddenData(json: string): string {
    if (this.hasHidden(json) || !this.hasHiddenData(json)) return this.mark(json);
    return this.mark(LATIN_START + json).slice(LATIN_START.length);
  }

  /** Like `hasHidden`, but for JSON data, which is checked both with automatic direction and from left to right. */
  hasHiddenData(json: string): boolean {
    return this.hasHidden(json) || (!STARTS_LATIN.test(json) && this.hasHidden(LATIN_START + json));
  }

  #cachedPlaceholder(run: string): string {
    const known = this.#placeholders.get(run) ?? formatPlaceholder(run);
    this.#placeholders.set(run, known);
    return known;
  }
}

/** Passes every string and key of a JSON text through `mark`. */
export function mapJsonStrings(json: string, mark: (text: string) => string): string {
  if (!UNUSUAL.test(json) && !json.includes("\\")) return json;
  return json.replace(JSON_STRING, (literal) => JSON.stringify(mark(JSON.parse(literal) as string)));
}

/**
 * Replaces invisible characters with a visible placeholder, such as `⟨U+202E⟩` or `⟨U+E0049 and 36 more hidden⟩`. Call
 * it before you show another agent's text to a person or a model. Pass the whole text, and display the result with
 * `dir="auto"`. The result is not HTML-escaped.
 *
 * Emoji, the joiners that some scripts need, and harmless direction marks are kept. Direction marks are replaced anyway
 * if the text is too long to check: from about 2,000 characters, or 12,000 for a list of similar lines.
 */
export function markHidden(text: string): string {
  return new HiddenTextMarker().mark(text);
}

/**
 * Like `JSON.stringify`, with {@link markHidden} applied to every string and key.
 *
 * Exported for Conclave's own tools. It may change or be removed in any release.
 *
 * @beta
 */
export function markHiddenInJson(value: unknown): string {
  return mapJsonStrings(JSON.stringify(value), markHidden);
}
