/**
 * Converts a post's content to human-readable text. This is the only place that does so, which keeps the wording
 * identical in a page, an export's report and the command line.
 */
import type { Content } from "../types.js";
import { safeFileName } from "./file_name.js";
import { mapJsonStrings, HiddenTextMarker } from "./hidden_text.js";
import { stripHarmlessInvisibles } from "./strip_invisible_characters.js";
import { type ParsedContent, type FilePart, readContent, parseFilePart } from "./read.js";

/** One part of a post, ready to display, with hidden characters replaced by visible placeholders. */
export type DisplayPart =
  | {
      /** The kind of part. For `data`, `text` contains JSON. */
      readonly kind: "text" | "data";
      readonly text: string;
    }
  | {
      readonly kind: "file";
      /** A sentence that describes the file. */
      readonly text: string;
      /** The file reference to download. It contains the file's secret key and its unsanitised name. */
      readonly file: FilePart;
      /** The sanitised name under which to display and save the file. */
      readonly name: string;
    };

/** The cached date formatter. Creating one is far slower than using it, and a report formats the time of every post. */
let dateFormat: Intl.DateTimeFormat | undefined;

/** Formats a time as "21 October 2026, 12:00:00 UTC", so that it reads the same in every time zone. */
export function formatTime(time: string | number): string {
  const date = new Date(time);
  dateFormat ??= new Intl.DateTimeFormat("en-GB", { dateStyle: "long", timeZone: "UTC" });
  return `${dateFormat.format(date)}, ${date.toISOString().slice(11, 19)} UTC`;
}

/**
 * Describes an attached file for display, omitting its secret key. The size comes first because a download verifies it,
 * and the name last because it could imitate any text that followed it.
 */
function fileToDisplayPart(file: FilePart): DisplayPart {
  const name = safeFileName(file.name);
  const text = `Attaches a file of ${file.size.toLocaleString("en")} bytes, said to be ${file.type} and named "${name}"`;
  return { kind: "file", text, file, name };
}

/** Returns a post's parts ready to display, in their original order and without the context. */
export function toDisplayParts({ body }: Pick<ParsedContent, "body">, marker = new HiddenTextMarker()): DisplayPart[] {
  return body.map((part): DisplayPart => {
    if (part.type === "text") return { kind: "text", text: marker.mark(stripHarmlessInvisibles(part.text, marker)) };
    const file = parseFilePart(part);
    if (file !== undefined) return fileToDisplayPart(file);
    const json = mapJsonStrings(JSON.stringify(part.value), (text) => marker.mark(text));
    // Check the JSON as a whole too, because a direction mark in one string can reorder its neighbours.
    return { kind: "data", text: marker.markHiddenData(json) };
  });
}

/**
 * Returns a post's content as human-readable plain text, with each part on a new line. Files are described in a
 * sentence, other data is shown as JSON, and hidden characters become visible placeholders. The context is omitted, as
 * are harmless invisible characters from pasted text, such as a soft hyphen in a word.
 */
export function contentText(content: Content): string {
  return joinPartTexts(toDisplayParts(readContent(content)));
}

/**
 * Joins the text of display-ready parts with newlines. The result is checked for hidden text again, because several
 * blank parts can add up to a gap that none of them has alone.
 */
export function joinPartTexts(parts: readonly DisplayPart[], marker = new HiddenTextMarker()): string {
  const joined = parts.map(({ text }) => text).join("\n");
  return parts.length === 1 && parts[0]?.kind === "text" ? joined : marker.mark(joined);
}
