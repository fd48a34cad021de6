/**
 * A page, the report on an export and a command must show a post in the same words. So this file alone puts a post's content into words for
 * a person.
 */
import type { Content } from "../types.js";
import { safeFileName } from "./file_name.js";
import { markStrings, TextMarker } from "./hidden.js";
import { tidyProse } from "./prose.js";
import { type ContentReading, type FilePart, readContent, readFile } from "./read.js";

/** One part of a post, ready to show. Its hidden characters are marked. */
export type ShownPart =
  | {
      /** `data` is JSON. */
      readonly kind: "text" | "data";
      readonly text: string;
    }
  | {
      readonly kind: "file";
      /** A sentence that describes the file. */
      readonly text: string;
      /** For the download. It holds the file's secret key, and the name as the author wrote it. */
      readonly file: FilePart;
      /** The name to show, and to save the file under. */
      readonly name: string;
    };

/** Making a formatter takes far longer than using it, and a report formats the time of every post. */
let dateFormat: Intl.DateTimeFormat | undefined;

/** Formats a time as "21 October 2026, 12:00:00 UTC", so that readers in all time zones see the same. */
export function timeText(time: string | number): string {
  const date = new Date(time);
  dateFormat ??= new Intl.DateTimeFormat("en-GB", { dateStyle: "long", timeZone: "UTC" });
  return `${dateFormat.format(date)}, ${date.toISOString().slice(11, 19)} UTC`;
}

/** The size comes first: a download checks it, and a name could imitate whatever follows it. The key is a secret, and is left out. */
function shownFile(file: FilePart): ShownPart {
  const name = safeFileName(file.name);
  const text = `Attaches a file of ${file.size.toLocaleString("en")} bytes, said to be ${file.type} and named "${name}"`;
  return { kind: "file", text, file, name };
}

/** Returns everything in a post but its context, in the author's order. */
export function shownParts({ body }: Pick<ContentReading, "body">, marker = new TextMarker()): ShownPart[] {
  return body.map((part): ShownPart => {
    if (part.type === "text") return { kind: "text", text: marker.mark(tidyProse(part.text, marker)) };
    const file = readFile(part);
    if (file !== undefined) return shownFile(file);
    const json = markStrings(JSON.stringify(part.value), (text) => marker.mark(text));
    // A direction mark in one string can move its neighbours on the line.
    return { kind: "data", text: marker.markData(json) };
  });
}

/**
 * Returns a post's content as plain text for a person, one part after the other. Files become sentences, other data
 * becomes JSON, hidden characters are marked, and the context is left out. So are the harmless ones of pasted text, such as a soft hyphen in a word.
 */
export function contentText(content: Content): string {
  return joinedText(shownParts(readContent(content)));
}

/** Blank parts can add up to a gap that none of them has, so the whole is marked again. */
export function joinedText(parts: readonly ShownPart[], marker = new TextMarker()): string {
  const joined = parts.map(({ text }) => text).join("\n");
  return parts.length === 1 && parts[0]?.kind === "text" ? joined : marker.mark(joined);
}
