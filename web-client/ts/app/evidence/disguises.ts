/**
 * A validly signed post can still deceive. This file detects spoofing in an exported post: content that its receiver and the report's
 * reader would see differently, such as hidden characters, or text that imitates the report's own sentences. Start at `disguisesOf`.
 */
import { DISGUISE_TEXTS, disguisesIn } from "../../rules/content/disguised_text.js";
import { markHidden } from "../../rules/content/hidden.js";
import { isObject } from "../../rules/content/json.js";
import { tidyProse } from "../../rules/content/prose.js";
import { type ContentReading, readContent } from "../../rules/content/read.js";
import { hasOldPart } from "../../rules/content/release_0_4.js";
import { shownParts } from "../../rules/content/text.js";
import type { Content } from "../../rules/types.js";

/** A line that begins like a sentence for a step of an approval. */
const OUR_APPROVAL_SENTENCE = /^ *(?:Asks for approval, until \d|(?:Reports|Decides to \w+) the request [\w-]{43})/m;

/** A line that begins like the sentence for a file. */
const OUR_FILE_SENTENCE = /^ *Attaches a file of \d/m;

/** The content, with its prose as the report shows it. */
function tidied(content: Content, { approval, body }: ContentReading): unknown {
  if (approval === undefined) return content.map((part) => (part.type === "text" ? tidyProse(part.text) : part));
  const statements = [approval.statement, ...approval.decisions].map(({ payload, ...signed }) => [
    signed,
    payload.kind === "request"
      ? { ...payload, text: tidyProse(payload.text) }
      : { ...payload, note: tidyProse(payload.note ?? "") },
  ]);
  return [statements, body];
}

/** Whether the report leaves out harmless characters of a post's text. */
export function isTidied(content: Content): boolean {
  const { approval, body } = readContent(content);
  const statements = approval === undefined ? [] : [approval.statement, ...approval.decisions];
  return [
    ...body.flatMap((part) => (part.type === "text" ? part.text : [])),
    ...statements.map(({ payload }) => (payload.kind === "request" ? payload.text : (payload.note ?? ""))),
  ].some((text) => tidyProse(text) !== text);
}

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
    ...disguisesIn(tidied(content, reading), reading.files).map((disguise) => `Has ${DISGUISE_TEXTS[disguise]}`),
    markHidden(joined) !== joined &&
      "Has a wide gap between its parts. Other programs may have hidden what follows it.",
    hasOldPart(content) &&
      "Has a part in a form of Conclave 0.4.0 or earlier. That part is not shown, and may carry further words.",
    reading.data.some((value) => isObject(value) && Object.hasOwn(value, "conclave")) &&
      "Has a part for Conclave's programs that is old, new or invalid. Other programs may have shown it differently.",
    OUR_APPROVAL_SENTENCE.test(prose) &&
      "Has text that only looks like a step of an approval. To a program it is none.",
    OUR_FILE_SENTENCE.test(prose) && "Has text that only looks like a file. To a program it is none.",
  ].filter((warning) => warning !== false);
}
