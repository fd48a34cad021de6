/**
 * Finds text that a person reads differently from a program. Start at `disguisesIn`.
 *
 * Only the rule for hidden characters is exact. The others find the known tricks, and leave ordinary writing alone.
 */
import { safeFileName } from "./file_name.js";
import { markedJson } from "./hidden.js";

/** A name that puts blanks before its real ending, or a document's ending before a program's. */
const FALSE_ENDING =
  /\s{3}|\.(?:csv|docx?|gif|jpe?g|mp[34]|pdf|png|pptx?|txt|xlsx?)\s*\.(?:app|bat|cmd|com|exe|hta|html?|jar|js|lnk|msi|ps1|scr|sh|svg|vbs)$/i;

/** Cyrillic, and the Greek letters that look Latin. The others are common in units, such as "μs". */
const LIKE_LATIN = String.raw`[\p{sc=Cyrl}ΑΒΕΖΗΙΚΜΝΟΡΤΥΧον]`;
const MIXED_WORD = new RegExp(`[A-Za-z]${LIKE_LATIN}|${LIKE_LATIN}[A-Za-z]`, "u");

/** The blocks of the scripts that are written from right to left. */
const RIGHT_TO_LEFT = /[\u0590-\u08ff\ufb1d-\ufdff\ufe70-\ufefc\u{10800}-\u{10fff}\u{1e800}-\u{1efff}]/gu;

/** A separator between two digits keeps them in one number. */
const NUMBER = /\d+(?:[.,:/]\d+)*/g;

/** Whether a line of mostly Latin letters has numbers after a right-to-left character. A screen draws those in reverse order. */
function swapsNumbers(line: string): boolean {
  const [, ...following] = line.split(RIGHT_TO_LEFT);
  // The mark in a price is such a character too. Nobody sees it, so a second mark does not part two numbers as a letter does.
  const afterMarks = line.match(/\u200f[^a-z]*/gi) ?? [];
  return (
    following.length < (line.match(/[a-z]/gi)?.length ?? 0) &&
    [...following, ...afterMarks].some((rest) => (rest.split(/[a-z]/i, 1)[0]?.match(NUMBER)?.length ?? 0) > 1)
  );
}

/** Yields every key and every string in a value. */
function* stringsIn(value: unknown): Generator<{ readonly text: string; readonly isKey: boolean }> {
  if (typeof value === "string") yield { text: value, isKey: false };
  if (typeof value !== "object" || value === null) return;
  for (const [text, member] of Object.entries(value)) {
    yield { text, isKey: true };
    yield* stringsIn(member);
  }
}

/** Names each disguise in a JSON value and in the names of its files. Each text continues a sentence that ends in "has". */
export function disguisesIn(value: unknown, files: readonly { readonly name: string }[]): string[] {
  const strings = [...stringsIn(value)];
  return [
    markedJson(value) !== JSON.stringify(value) &&
      "hidden characters, shown here between ⟨ and ⟩. Other programs may have shown it differently.",
    files.some(({ name }) => name !== safeFileName(name) || FALSE_ENDING.test(name)) &&
      "a file whose name hides its ending, or would be saved differently.",
    strings.some(({ text, isKey }) => MIXED_WORD.test(text) || (isKey && text !== text.normalize("NFKC"))) &&
      "letters that look like others. A program may have read another word than you do.",
    strings.some(({ text }) => text.split("\n").some(swapsNumbers)) &&
      "numbers beside right-to-left characters. A screen can show them in another order than a program reads them.",
  ].filter((disguise) => disguise !== false);
}
