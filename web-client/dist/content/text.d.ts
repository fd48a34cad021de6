import type { Content } from "../types.js";
import { type ContentReading } from "./read.js";
/** One part of a post, ready to show. Its hidden characters are marked. */
export interface ShownPart {
  /** `data` is JSON. `sentence` stands for a question's form, an answer, a refusal or a note, and `file` for a file. */
  readonly kind: "text" | "data" | "sentence" | "file";
  readonly text: string;
}
/** Formats a time as "21 October 2026, 12:00:00 UTC", so that readers in all time zones see the same. */
export declare function timeText(time: string | number): string;
/** Returns everything in a post but its context, in the author's order. */
export declare function shownParts({ body, question, response, note }: ContentReading): ShownPart[];
/**
 * Returns a post's content as plain text for a person, one part after the other. Questions, answers and files become sentences, other data
 * becomes JSON, hidden characters are marked, and the context is left out.
 */
export declare function contentText(content: Content): string;
