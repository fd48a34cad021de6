/**
 * Finds the ways in which one post can tell its receiver one thing and a report's reader another. Start at `disguisesOf`.
 *
 * Only the rule for hidden characters is exact. The others find the known tricks, and leave ordinary writing alone.
 */
import { isObject } from "../../rules/content/schema.js";
import { safeFileName } from "../../rules/content/file_name.js";
import { markedJson, markHidden } from "../../rules/content/hidden.js";
import type { ContentReading } from "../../rules/content/read.js";
import { shownParts } from "../../rules/content/text.js";
import type { Content } from "../../rules/types.js";

/** A line that begins like one of the sentences of `shownParts`. */
const OUR_SENTENCE =
  /^ *(?:Answers: (?:yes *$|no *$|")|Refuses to answer: "|Asks(?: for [a-z ]{1,20})?, until \d|Reports the request as \w+\. *$)/m;

/** A line that begins like the sentence for a file. */
const OUR_FILE_SENTENCE = /^ *Attaches a file of \d/m;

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

const SCHEMA_VERSION = /^https?:\/\/json-schema\.org\/draft(?:-0\d|\/\d{4}-\d\d)\/schema#?$/;

/** Whether a line of mostly Latin letters has numbers after a right-to-left character. A screen draws those in reverse order. */
function swapsNumbers(line: string): boolean {
  const [, ...following] = line.split(RIGHT_TO_LEFT);
  return (
    following.length < (line.match(/[a-z]/gi)?.length ?? 0) &&
    following.some((rest) => (rest.split(/[a-z]/i, 1)[0]?.match(NUMBER)?.length ?? 0) > 1)
  );
}

/** Whether a schema has words other than the choices and field names that an app must show to get an answer. */
function hasSpareWords(schema: unknown): boolean {
  if (!isObject(schema)) return false;
  const { type } = schema;
  const hasString = (value: unknown): boolean => JSON.stringify(value).includes('"');
  return Object.entries(schema).some(([keyword, argument]) => {
    const members = Object.values(Object(argument) as object) as unknown[];
    switch (keyword) {
      case "type":
        return false;
      case "$schema":
        return typeof argument !== "string" || !SCHEMA_VERSION.test(argument);
      case "enum":
        return (
          hasString(argument) && ((type ?? "string") !== "string" || members.some((one) => typeof one !== "string"))
        );
      case "anyOf":
        return members.some((choice) => Object.keys(Object(choice) as object).some((name) => name !== "type"));
      case "properties":
        return type !== "object" || members.some(hasSpareWords);
      case "required":
        return type !== "object" || members.some((name) => typeof name !== "string");
      case "items":
        return type !== "array" || hasSpareWords(argument);
      default:
        return hasString(argument);
    }
  });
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

/** Returns a warning for each disguise in a post. `reading` is that of `content`. */
export function disguisesOf(content: Content, reading: ContentReading): string[] {
  const strings = [...stringsIn(content)];
  const joined = shownParts(reading)
    .map(({ text }) => text)
    .join("\n");
  const differently = "Other programs may have shown it differently.";
  return [
    markedJson(content) !== JSON.stringify(content) &&
      `Has hidden characters, shown here between ⟨ and ⟩. ${differently}`,
    markHidden(joined) !== joined &&
      "Has a wide gap between its parts. Other programs may have hidden what follows it.",
    reading.data.some((value) => isObject(value) && Object.hasOwn(value, "conclave")) &&
      `Has a part for Conclave's programs that is old, new or invalid. ${differently}`,
    hasSpareWords(reading.question?.answers) &&
      "Its form has words of its own. Many programs show only a question's text.",
    OUR_SENTENCE.test(reading.text) &&
      "Has text that only looks like a question's form or an answer. To a program it is neither.",
    OUR_FILE_SENTENCE.test(reading.text) && "Has text that only looks like a file. To a program it is none.",
    reading.files.some(({ name }) => name !== safeFileName(name) || FALSE_ENDING.test(name)) &&
      "Has a file whose name hides its ending, or would be saved differently.",
    strings.some(({ text, isKey }) => MIXED_WORD.test(text) || (isKey && text !== text.normalize("NFKC"))) &&
      "Has letters that look like others. A program may have read another word than you do.",
    strings.some(({ text }) => text.split("\n").some(swapsNumbers)) &&
      "Has numbers beside right-to-left characters. A screen can show them in another order than a program reads them.",
  ].filter((warning) => warning !== false);
}
