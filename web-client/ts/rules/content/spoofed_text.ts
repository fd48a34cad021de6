/**
 * Detects text that a person and a program would read differently, so that nobody is tricked into signing it. Start at
 * `detectSpoofing`.
 *
 * The rules target known tricks and leave ordinary writing alone.
 */
import { startsRightToLeft, RIGHT_TO_LEFT } from "./direction_controls.js";
import { normalizeFileName, safeFileName } from "./file_name.js";
import { HiddenTextMarker } from "./hidden_text.js";

/** A kind of trick that can make a person read a post differently from a program. */
export type SpoofingKind =
  "hidden-text" | "file-name" | "look-alike" | "swapped-numbers" | "wide-gap" | "foreign-part" | "false-file";

/**
 * Matches a file name that disguises its real extension, either behind a run of whitespace or behind a document
 * extension, as in "invoice.pdf.exe".
 */
const FAKE_EXTENSION =
  /\s{3}|\.(?:csv|docx?|gif|jpe?g|mp[34]|pdf|png|pptx?|txt|xlsx?)\s*\.(?:app|bat|cmd|com|exe|hta|html?|jar|js|lnk|msi|ps1|scr|sh|svg|vbs)$/i;

/**
 * A character class for Cyrillic letters and the Greek letters that look Latin. Other Greek letters are excluded
 * because they are common in units such as "μs".
 */
const LIKE_LATIN = String.raw`[\u0400-\u052f\u1c80-\u1c8f\ua640-\ua69fΑΒΕΖΗΙΚΜΝΟΡΤΥΧον]`;
const MIXED_WORD = new RegExp(`[A-Za-z]${LIKE_LATIN}|${LIKE_LATIN}[A-Za-z]`, "u");

/**
 * Matches characters that can make two different object keys look identical: unusual spaces, direction controls,
 * combining accents and styled letters.
 */
const KEY_VARIANT =
  // oxlint-disable-next-line no-misleading-character-class -- It looks for single code points.
  /[\xa0\xaa\xb5\xba\u0132-\u0133\u013f-\u0140\u0149\u017f\u01c4-\u01cc\u01f1-\u01f3\u02b0-\u02b8\u02e0-\u02e4\u0300-\u0374\u037e\u0387\u03f2\u03f9\u061c\u0958-\u095f\u1100-\u11ff\u1d2c-\u1dbf\u1f71-\u1f7d\u2000-\u200a\u200e-\u200f\u2011\u2024-\u2026\u202a-\u202f\u205f-\u209f\u2100-\u217f\u2460-\u24ff\u2e80-\u3000\u3099-\u309a\u3250-\u33ff\uf900-\ufdff\ufe30-\uffef\u{1ccd6}-\u{1ccf9}\u{1d400}-\u{1d7ff}\u{1ee00}-\u{1eeff}\u{1f100}-\u{1f1af}\u{1fbf0}-\u{1fbf9}\u{2f800}-\u{2fa1d}]/u;

const RIGHT_TO_LEFT_CHARACTER = new RegExp(`[${RIGHT_TO_LEFT}]`, "u");

/** Matches a number, including any separators between its digits. */
const NUMBER = /\d+(?:[.,:/]\d+)*/g;

/**
 * Returns whether a mostly Latin line has two or more numbers following a right-to-left character. Such numbers are
 * displayed in reverse order, which a reader expects only if the line starts with a right-to-left word.
 */
function displaysNumbersReversed(line: string): boolean {
  if (!/[a-z]/i.test(line) || !/\d/.test(line)) return false;
  const [, ...following] = line.split(RIGHT_TO_LEFT_CHARACTER);
  return (
    following.length < (line.match(/[a-z]/gi)?.length ?? 0) &&
    following.some((rest) => /\d/.test(rest) && (rest.split(/[a-z]/i, 1)[0]?.match(NUMBER)?.length ?? 0) > 1) &&
    !startsRightToLeft(line)
  );
}

/**
 * Recursively collects a JSON value's object keys into `keys` and its string values into `others`. This is not a
 * generator because each string would be re-yielded at every level of deeply nested data.
 */
function collectStrings(value: unknown, keys: Set<string>, others: Set<string>): void {
  if (typeof value === "string") others.add(value);
  if (typeof value !== "object" || value === null) return;
  if (!Array.isArray(value)) for (const key of Object.keys(value)) keys.add(key);
  for (const member of Array.isArray(value) ? value : Object.values(value)) collectStrings(member, keys, others);
}

/**
 * Returns whether a file name is deceptive: it would change significantly when saved, disguises its extension, or
 * contains hidden text. Persian words and emoji lose their joiners on saving, but that misleads nobody and is ignored.
 */
function isDeceptiveFileName(name: string, marker: HiddenTextMarker): boolean {
  const plain = name.replace(/\u200c|\u200d|\ufe0f/g, "");
  return normalizeFileName(plain) !== safeFileName(plain) || FAKE_EXTENSION.test(plain) || marker.hasHidden(name);
}

/**
 * Returns the kinds of spoofing, such as hidden text or look-alike letters, found in a JSON value and in the given file
 * names.
 */
export function detectSpoofing(
  value: unknown,
  files: readonly { readonly name: string }[] = [],
  marker = new HiddenTextMarker(),
): SpoofingKind[] {
  const keys = new Set<string>();
  const others = new Set<string>();
  collectStrings(value, keys, others);
  const strings = [...keys, ...others];
  const lines = [...strings, ...files.map(({ name }) => name)].join("\n");
  const found: (SpoofingKind | false)[] = [
    strings.some((text) => marker.hasHidden(text)) && "hidden-text",
    files.some(({ name }) => isDeceptiveFileName(name, marker)) && "file-name",
    (MIXED_WORD.test(lines) || [...keys].some((key) => KEY_VARIANT.test(key))) && "look-alike",
    RIGHT_TO_LEFT_CHARACTER.test(lines) && lines.split("\n").some(displaysNumbersReversed) && "swapped-numbers",
  ];
  return found.filter((spoofing) => spoofing !== false);
}
