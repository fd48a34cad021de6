/**
 * A validly signed post can still deceive. This file detects spoofing in a post: content that a person and a program would
 * read differently, such as hidden characters, or text that imitates the sentence for a file. Start at `disguisesOf`.
 */
import { type Disguise, disguisesIn } from "../content/disguised_text.js";
import type { TextMarker } from "../content/hidden.js";
import { isObject } from "../content/json.js";
import { tidyProse } from "../content/prose.js";
import type { ContentReading } from "../content/read.js";
import type { ShownPart } from "../content/text.js";

/** A line that begins like the sentence for a file. */
const OUR_FILE_SENTENCE = /^ *Attaches a file of \d/m;

/** Names each disguise in a post. `marker` has made `parts` from `reading`, and `whole` is their `joinedText`. */
export function disguisesOf(
  reading: ContentReading,
  parts: readonly ShownPart[],
  whole: string,
  marker: TextMarker,
): Disguise[] {
  const tidied = reading.body.flatMap((part) => (part.type === "text" ? tidyProse(part.text, marker) : []));
  // An imitation counts as its reader sees it: without soft hyphens, and whatever its spaces are.
  const prose = parts
    .flatMap(({ kind, text }) => (kind === "text" ? text : []))
    .join("\n")
    .replace(/[^\S\n]+/g, " ");
  const found: (Disguise | false)[] = [
    reading.data.some((value) => marker.hasHiddenData(JSON.stringify(value))) && "hidden-text",
    ...disguisesIn([tidied, reading.data], reading.files, marker),
    whole !== parts.map(({ text }) => text).join("\n") && "wide-gap",
    reading.data.some((value) => isObject(value) && Object.hasOwn(value, "conclave")) && "foreign-part",
    OUR_FILE_SENTENCE.test(prose) && "false-file",
  ];
  return [...new Set(found)].filter((disguise) => disguise !== false);
}
