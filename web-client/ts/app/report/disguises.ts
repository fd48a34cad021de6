/**
 * Detects spoofing in an exported post: content that its receiver and the report's reader would see differently, such as hidden
 * characters, or text that imitates the report's own sentences. Start at `disguisesOf`.
 */
import { isObject } from "../../rules/content/schema.js";
import { DISGUISE_TEXTS, disguisesIn } from "../../rules/content/disguised_text.js";
import { markHidden } from "../../rules/content/hidden.js";
import type { ContentReading } from "../../rules/content/read.js";
import { shownParts } from "../../rules/content/text.js";
import type { Content } from "../../rules/types.js";

/** A line that begins like one of the sentences of `shownParts`. */
const OUR_SENTENCE =
  /^ *(?:Answers: (?:yes *$|no *$|")|Refuses to answer: "|Asks(?: for [a-z ]{1,20})?, until \d|(?:Reports|Decides to \w+) the request [\w-]{43})/m;

/** A line that begins like the sentence for a file. */
const OUR_FILE_SENTENCE = /^ *Attaches a file of \d/m;

const SCHEMA_VERSION = /^https?:\/\/json-schema\.org\/draft(?:-0\d|\/\d{4}-\d\d)\/schema#?$/;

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

/** Returns a warning for each disguise in a post. `reading` is that of `content`. */
export function disguisesOf(content: Content, reading: ContentReading): string[] {
  const joined = shownParts(reading)
    .map(({ text }) => text)
    .join("\n");
  return [
    ...disguisesIn(content, reading.files).map((disguise) => `Has ${DISGUISE_TEXTS[disguise]}`),
    markHidden(joined) !== joined &&
      "Has a wide gap between its parts. Other programs may have hidden what follows it.",
    reading.data.some((value) => isObject(value) && Object.hasOwn(value, "conclave")) &&
      "Has a part for Conclave's programs that is old, new or invalid. Other programs may have shown it differently.",
    hasSpareWords(reading.question?.answers) &&
      "Its form has words of its own. Many programs show only a question's text.",
    OUR_SENTENCE.test(reading.text) &&
      "Has text that only looks like a question's form or an answer. To a program it is neither.",
    OUR_FILE_SENTENCE.test(reading.text) && "Has text that only looks like a file. To a program it is none.",
  ].filter((warning) => warning !== false);
}
