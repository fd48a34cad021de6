/**
 * A post can have text that a person cannot see, although a model reads it and a signature covers it. This file has the one rule for such
 * text, and everything that shows a post uses its `TextMarker`. The rule lists code points and not Unicode's properties, on which an old
 * browser and a new Node disagree.
 */
import { COMBINING } from "./bidi.js";
import { DIRECTION_CONTROLS, DirectionCheck, PASTED_PHONE } from "./direction.js";

/** Controls, format characters, fillers, selectors, tags, private characters and noncharacters, apart from the direction controls. */
export const INVISIBLE = [
  String.raw`\0-\x08\v\f\x0e-\x1f\x7f-\x9f\xad\u034f\u115f\u1160\u17b4\u17b5\u180b-\u180f\u200b-\u200d\u2028-\u202e\u2060-\u2065`,
  String.raw`\u206a-\u206f\u2800\u3164\ud800-\uf8ff\ufdd0-\ufdef\ufe00-\ufe0f\ufeff\uffa0\ufff0-\ufffc\ufffe\uffff\u{110bd}\u{110cd}`,
  String.raw`\u{13430}-\u{13442}\u{16fe4}\u{1bca0}-\u{1bca3}\u{1d159}\u{1d173}-\u{1d17a}\u{1fffe}\u{1ffff}\u{2fffe}\u{2ffff}\u{3fffe}-\u{10ffff}`,
].join("");

const HIDDEN = String.raw`\r(?!\n)|[${INVISIBLE}]|[\u2000-\u200a\u205f]{2}`;
const EMOJI = String.raw`[\xa9\xae\u203c\u2049\u2122\u2139\u2194-\u21aa\u231a-\u23ff\u24c2\u25aa-\u27bf\u2934\u2935\u2b05-\u2b55\u3030\u303d\u3297\u3299\u{1f000}-\u{1faff}]`;
const ARABIC = String.raw`\u0620-\u065f\u066e-\u06d5\u0750-\u077f`;

const tags = (text: string): string => String.fromCodePoint(...Array.from(text, (tag) => 0xe0000 + tag.charCodeAt(0)));

/** Ordinary writing that needs an invisible character. Each begins with a visible one, and has no room for a hidden text. */
const ORDINARY = [
  `\u{1f3f4}(?:${["gbeng", "gbsct", "gbwls"].map(tags).join("|")})\u{e007f}`,
  String.raw`[\d#*]\ufe0f\u20e3`,
  String.raw`${EMOJI}[\ufe0e\ufe0f]?(?:\u200d(?=${EMOJI}))?`,
  // Arabic and the scripts of India; a Persian suffix on a foreign word or a number; Thai, Lao, Myanmar and Khmer.
  String.raw`[${ARABIC}\u0900-\u0dff][\u200c\u200d]`,
  String.raw`[A-Za-z\d\u06f0-\u06f9]\u200c(?=[${ARABIC}])`,
  String.raw`[\u0e01-\u0edf\u1000-\u109f\u1780-\u17b3\u17b6-\u17dd][\u200b\u200c]`,
].join("|");

const RUNS = new RegExp(`((?:${HIDDEN}|[${DIRECTION_CONTROLS}])+)|${ORDINARY}`, "gu");
const ONLY_DIRECTION = new RegExp(`^[${DIRECTION_CONTROLS}]*$`);

/** No language puts more than eight marks on a letter. Further ones are drawn outside the line, and make the layout slow. */
const STACKED_MARKS = /([\p{M}\u200b-\u200d]{8})([\p{M}\u200b-\u200d]+)/gu;
const STACKED_COMMON_MARKS = new RegExp(String.raw`[${COMBINING}\u200b-\u200d]{9}`);

/** So much blank space pushes the rest of a text out of view. */
const GAP = { lines: 12, characters: 160 };
const BLANKS = new RegExp(String.raw`[\s${DIRECTION_CONTROLS}]{${GAP.lines},}`, "g");
const isGap = (blanks: string): boolean => blanks.length >= GAP.characters || blanks.split("\n").length > GAP.lines;

/** A model can decode a long list of codes, and a person cannot. So only the first is given. */
function note(run: string): string {
  const [first = "", ...more] = run;
  const code = `U+${first.codePointAt(0)?.toString(16).toUpperCase().padStart(4, "0")}`;
  return more.length === 0 ? `⟨${code}⟩` : `⟨${code} and ${more.length} more hidden⟩`;
}

/** Most texts have only visible ASCII and a few blanks, and need no further look. */
const UNUSUAL = /[^!-~ \n]|\s\s/;
const JSON_STRING = /"[^"\\]*(?:\\.[^"\\]*)*"/g;

/** `dir="auto"` draws such a text from left to right too. */
const BEGINS_LATIN = /^[ -~]*?[A-Za-z]/;
/** Makes a text be judged as if it were drawn from left to right. */
const LATIN_START = "a ";

function hasInvisible(text: string): boolean {
  // `matchAll` would copy the large pattern for each of a post's thousands of strings.
  RUNS.lastIndex = 0;
  for (let match = RUNS.exec(text); match !== null; match = RUNS.exec(text))
    if (!ONLY_DIRECTION.test(match[1] ?? "")) return true;
  return false;
}

/** Judges and marks the texts of one post. Each is judged once, and all share one budget for their direction controls. */
export class TextMarker {
  readonly #directions = new DirectionCheck();
  readonly #verdicts = new Map<string, boolean>();
  readonly #notes = new Map<string, string>();

  /** Whether a text hides something. The answer is the same in every runtime, so a verdict can rest on it. */
  hasHidden(text: string): boolean {
    if (!UNUSUAL.test(text)) return false;
    const verdict =
      this.#verdicts.get(text) ??
      (hasInvisible(text.replace(PASTED_PHONE, "$1")) ||
        STACKED_COMMON_MARKS.test(text) ||
        text.match(BLANKS)?.some(isGap) ||
        this.#directions.misdirects(text));
    this.#verdicts.set(text, verdict);
    return verdict;
  }

  /** See {@link markHidden}. */
  mark(text: string): string {
    if (!UNUSUAL.test(text)) return text;
    const hasStack = text.search(STACKED_MARKS) >= 0;
    if (!this.hasHidden(text) && !hasStack) return text;
    // A note has letters and digits, which a direction mark could move. So a text with any note keeps none of its marks.
    const noted = text.replace(RUNS, (match, run: string | undefined) => (run === undefined ? match : this.#note(run)));
    const low = hasStack ? noted.replace(STACKED_MARKS, (_, kept: string, run: string) => kept + note(run)) : noted;
    return low.replace(BLANKS, (blanks) => (isGap(blanks) ? note(blanks) : blanks));
  }

  /** Like `mark`, for data. A page draws that from left to right, but a quotation of it like any text, so both layouts are judged. */
  markData(json: string): string {
    if (this.hasHidden(json) || !this.hasHiddenData(json)) return this.mark(json);
    return this.mark(LATIN_START + json).slice(LATIN_START.length);
  }

  /** Like `hasHidden`, for both layouts of data. */
  hasHiddenData(json: string): boolean {
    return this.hasHidden(json) || (!BEGINS_LATIN.test(json) && this.hasHidden(LATIN_START + json));
  }

  #note(run: string): string {
    const known = this.#notes.get(run) ?? note(run);
    this.#notes.set(run, known);
    return known;
  }
}

/** Passes every string and key of a JSON text through `mark`. */
export function markStrings(json: string, mark: (text: string) => string): string {
  if (!UNUSUAL.test(json) && !json.includes("\\")) return json;
  return json.replace(JSON_STRING, (literal) => JSON.stringify(mark(JSON.parse(literal) as string)));
}

/**
 * Replaces invisible characters by a visible note, such as `⟨U+202E⟩` or `⟨U+E0049 and 36 more hidden⟩`. Emoji, the joiners that
 * some scripts need, and direction marks that reorder nothing stay. Pass a whole text, and show it with `dir="auto"`.
 * Direction marks are also replaced if they are too many to check: from about 2,000 characters, or 12,000 in a list of similar lines.
 * Call it before you show another agent's text to a person or a model. The result is still not safe as HTML.
 */
export function markHidden(text: string): string {
  return new TextMarker().mark(text);
}

/** Like `JSON.stringify`, with {@link markHidden} applied to every string and key. */
export function markedJson(value: unknown, indent?: number): string {
  return markStrings(JSON.stringify(value, null, indent), markHidden);
}
