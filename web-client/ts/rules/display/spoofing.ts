/**
 * Detects spoofing in a post, because a validly signed post can still deceive. This covers content that a person and a
 * program would read differently, such as hidden characters, or text that imitates the description of an attached file.
 * Start at `detectPostSpoofing`.
 */
import { type SpoofingKind, detectSpoofing } from "../content/spoofed_text.js";
import type { HiddenTextMarker } from "../content/hidden_text.js";
import { isObject } from "../content/json.js";
import { stripHarmlessInvisibles } from "../content/strip_invisible_characters.js";
import type { ParsedContent } from "../content/read.js";
import type { DisplayPart } from "../content/text.js";

/** Matches a line that starts like the sentence with which Conclave describes an attached file. */
const OUR_FILE_SENTENCE = /^ *Attaches a file of \d/m;

/**
 * Returns the kinds of spoofing found in a post, such as hidden text, look-alike letters or a deceptive file name.
 * `parts` must have been created from `reading` with `marker`, and `whole` must be their `joinPartTexts`.
 */
export function detectPostSpoofing(
  reading: ParsedContent,
  parts: readonly DisplayPart[],
  whole: string,
  marker: HiddenTextMarker,
): SpoofingKind[] {
  const tidied = reading.body.flatMap((part) =>
    part.type === "text" ? stripHarmlessInvisibles(part.text, marker) : [],
  );
  // Look for an imitated file description in the text as the reader sees it, without soft hyphens and with whitespace
  // normalised.
  const prose = parts
    .flatMap(({ kind, text }) => (kind === "text" ? text : []))
    .join("\n")
    .replace(/[^\S\n]+/g, " ");
  const found: (SpoofingKind | false)[] = [
    reading.data.some((value) => marker.hasHiddenData(JSON.stringify(value))) && "hidden-text",
    ...detectSpoofing([tidied, reading.data], reading.files, marker),
    whole !== parts.map(({ text }) => text).join("\n") && "wide-gap",
    reading.data.some((value) => isObject(value) && Object.hasOwn(value, "conclave")) && "foreign-part",
    OUR_FILE_SENTENCE.test(prose) && "false-file",
  ];
  return [...new Set(found)].filter((spoofing) => spoofing !== false);
}
