/**
 * A person cannot check raw JSON, and a prettier form could hide a part of it. So one rule says how a page shows a signed value: as
 * labelled fields, in which every character is visible or has a mark. Start at `shownValue`.
 */
import { RIGHT_TO_LEFT } from "../../../rules/content/direction.js";
import { markHidden } from "../../../rules/content/hidden.js";
import type { JsonValue } from "../../../rules/types.js";

/** A part of a line. A page draws every kind but `text` and `isolated` in a way that no text can imitate. */
export type Piece =
  /** A `literal` is a number, `true`, `false` or `null`. A `blank` is one unusual space between words, as in a price. */
  | { readonly kind: "text" | "literal" | "blank"; readonly text: string }
  /** Right-to-left words in code. They must not move the signs and words around them. */
  | { readonly kind: "isolated"; readonly text: string }
  | { readonly kind: "spaces"; readonly count: number }
  /** `count` characters, of which the first has the `code`, such as `U+202E`. */
  | { readonly kind: "hidden"; readonly code: string; readonly count: number }
  /** `isText` follows a text that reads like a literal. */
  | { readonly kind: "lineBreak" | "tab" | "isText" | "emptyText" | "emptyList" | "emptyObject" };

export type ShownValue =
  | { readonly kind: "pieces"; readonly pieces: readonly Piece[] }
  | { readonly kind: "list"; readonly items: readonly ShownValue[] }
  | { readonly kind: "fields"; readonly fields: readonly ShownField[] };

export interface ShownField {
  readonly key: string;
  readonly label: readonly Piece[];
  readonly value: ShownValue;
}

/** A note that `markHidden` has written. */
const NOTE = /⟨(?<code>U\+\w+)(?: and (?<more>\d+) more hidden)?⟩/u;

/** Any spaces but a single one between two words. A direction mark that `markHidden` has left is no word. */
const SPACES = /(?<spaces> {2,}| (?=\p{Bidi_C}*(?:[\s⟨]|$))| (?<=(?:^|[\s⟩])\p{Bidi_C}* ))/u;

const OTHER_WHITE_SPACE = /(?<blank>(?<=\S)[\u00a0\u202f\u3000](?=\S))|[^\S ]/u;

/** Accents that have no letter, or follow three others. They would be drawn over a neighbour. */
const STRAY_ACCENTS = /(?<=^|[\s⟩]|[\p{Mn}\p{Me}]{3})[\p{Mn}\p{Me}]+/u;

const NEEDS_MARK = new RegExp(
  [NOTE, SPACES, OTHER_WHITE_SPACE, STRAY_ACCENTS].map(({ source }) => source).join("|"),
  "gu",
);

const LIKE_LITERAL = /^(?:true|false|null|-?\d+(?:\.\d+)?(?:e[+-]?\d+)?)$/;

const codeOf = (text: string): string => `U+${text.codePointAt(0)?.toString(16).toUpperCase().padStart(4, "0")}`;

function markOf({ 0: found, groups: { code, more, spaces, blank } = {} }: RegExpExecArray): Piece {
  if (code) return { kind: "hidden", code, count: 1 + Number(more ?? 0) };
  if (spaces) return { kind: "spaces", count: spaces.length };
  if (blank) return { kind: "blank", text: blank };
  if (found === "\n") return { kind: "lineBreak" };
  if (found === "\t") return { kind: "tab" };
  return { kind: "hidden", code: codeOf(found), count: [...found].length };
}

/** Words in a right-to-left script, with single spaces between them. */
const RIGHT_TO_LEFT_PHRASE = new RegExp(`([${RIGHT_TO_LEFT}](?:[ \u200c\u200d]?[${RIGHT_TO_LEFT}])*)`, "gu");

/** What can begin a second command in a shell or in SQL. */
const COMMAND_SEPARATOR = /[;|&`]|\$\(/;

/** Whether a text is mostly Latin, may be code, and has right-to-left letters. Two of those can move a command behind a comment. */
function isMixedCode(text: string): boolean {
  const rightToLeft = text.match(RIGHT_TO_LEFT_PHRASE)?.join("").length ?? 0;
  return rightToLeft > 0 && COMMAND_SEPARATOR.test(text) && rightToLeft < text.replace(/[^a-z]/gi, "").length;
}

function isolatePhrases(piece: Piece): Piece[] {
  if (piece.kind !== "text") return [piece];
  const parts = piece.text.split(RIGHT_TO_LEFT_PHRASE);
  return parts.flatMap((text, index) => (text === "" ? [] : { kind: index % 2 === 0 ? "text" : "isolated", text }));
}

/** Splits a text, as it was signed, into ordinary text and marks. */
export function shownText(signed: string): Piece[] {
  if (signed === "") return [{ kind: "emptyText" }];
  const isCode = isMixedCode(signed);
  // Brackets could forge a note. Escapes and isolates change the layout that `markHidden` judges, so direction marks are escaped too.
  const escaped =
    isCode || /[⟨⟩]/.test(signed) ? signed.replace(/[⟨⟩\p{Bidi_C}]/gu, (found) => `⟨${codeOf(found)}⟩`) : signed;
  const pieces = splitAtMarks(markHidden(escaped));
  return isCode ? pieces.flatMap(isolatePhrases) : pieces;
}

function splitAtMarks(text: string): Piece[] {
  const pieces: Piece[] = [];
  let end = 0;
  for (const match of text.matchAll(NEEDS_MARK)) {
    if (match.index > end) pieces.push({ kind: "text", text: text.slice(end, match.index) });
    pieces.push(markOf(match));
    end = match.index + match[0].length;
  }
  return end < text.length ? [...pieces, { kind: "text", text: text.slice(end) }] : pieces;
}

/** Takes a value as it was signed, without marks. Leaves nothing out. */
export function shownValue(value: JsonValue): ShownValue {
  const line = (pieces: readonly Piece[]): ShownValue => ({ kind: "pieces", pieces });
  if (typeof value === "string")
    return line(LIKE_LITERAL.test(value) ? [...shownText(value), { kind: "isText" }] : shownText(value));
  if (typeof value !== "object" || value === null) return line([{ kind: "literal", text: JSON.stringify(value) }]);
  if (Array.isArray(value))
    return value.length > 0 ? { kind: "list", items: value.map(shownValue) } : line([{ kind: "emptyList" }]);
  const fields = Object.entries(value).map(([key, member]) => ({
    key,
    label: shownText(key),
    value: shownValue(member),
  }));
  return fields.length > 0 ? { kind: "fields", fields } : line([{ kind: "emptyObject" }]);
}

/** The slowest values that we found within both limits take 0.2 seconds to draw. */
const QUICK_MAX = { characters: 8_000, parts: 500 };

function countParts(shown: ShownValue): number {
  if (shown.kind === "pieces") return shown.pieces.length;
  if (shown.kind === "list") return shown.items.reduce((sum, item) => sum + countParts(item), 1);
  return shown.fields.reduce((sum, { label, value }) => sum + label.length + countParts(value), 1);
}

/** Whether drawing a value could freeze a page. */
export function isSlowToDraw(value: JsonValue): boolean {
  return JSON.stringify(value).length > QUICK_MAX.characters || countParts(shownValue(value)) > QUICK_MAX.parts;
}
