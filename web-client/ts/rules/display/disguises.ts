/**
 * A validly signed post can still deceive. This file detects spoofing in an exported post: content that its receiver and the report's
 * reader would see differently, such as hidden characters, or text that imitates the report's own sentences. Start at `disguisesOf`.
 */
import { DISGUISE_TEXTS, disguisesIn } from "../rules/content/disguised_text.js";
import { markHidden } from "../rules/content/hidden.js";
import { isObject } from "../rules/content/json.js";
import { tidyProse } from "../rules/content/prose.js";
import type { ContentReading } from "../rules/content/read.js";
import { shownParts } from "../rules/content/text.js";
import type { Content } from "../rules/types.js";

/** A line that begins like the sentence for a file. */
const OUR_FILE_SENTENCE = /^ *Attaches a file of \d/m;

/** The content, with its prose as the report shows it. */
const tidied = (content: Content): unknown =>
  content.map((part) => (part.type === "text" ? tidyProse(part.text) : part));

/** Whether the report leaves out harmless characters of a post's text. */
export const isTidied = (content: Content): boolean =>
  content.some((part) => part.type === "text" && tidyProse(part.text) !== part.text);

/** Returns a warning for each disguise in a post. `reading` is that of `content`. */
export function disguisesOf(content: Content, reading: ContentReading): string[] {
  const parts = shownParts(reading);
  const joined = parts.map(({ text }) => text).join("\n");
  // An imitation counts as its reader sees it: without soft hyphens, and whatever its spaces are.
  const prose = parts
    .flatMap(({ kind, text }) => (kind === "text" ? text : []))
    .join("\n")
    .replace(/[^\S\n]+/g, " ");
  return [
    ...disguisesIn(tidied(content), reading.files).map((disguise) => `Has ${DISGUISE_TEXTS[disguise]}`),
    markHidden(joined) !== joined &&
      "Has a wide gap between its parts. Other programs may have hidden what follows it.",
    reading.data.some((value) => isObject(value) && Object.hasOwn(value, "conclave")) &&
      "Has a part for Conclave's programs that is old, new or invalid. Other programs may have shown it differently.",
    OUR_FILE_SENTENCE.test(prose) && "Has text that only looks like a file. To a program it is none.",
  ].filter((warning) => warning !== false);
}
