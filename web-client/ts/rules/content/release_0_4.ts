/**
 * Releases up to 0.4.0 had *threads*, a second protocol inside the posts, by which devices passed on each other's messages. They were
 * removed because they cost too much and could be cheated. A certified history never changes, so it may still have their posts. This file
 * is all that knows them.
 *
 * No old part is verified or shown, whatever its fields are. So a malformed one cannot bring another person's words onto the screen.
 * But an author can hide words in one, and a report therefore warns of each.
 */
import type { Content, ContentPart } from "../types.js";
import { isObject } from "./json.js";

/** A message's signature, and the three kinds of posts between programs, or *signals*. A `history` passed on the messages of any author. */
const OLD_KINDS: readonly unknown[] = ["message", "want", "history", "confirmation"];

const fieldsOf = (part: ContentPart) => (part.type === "data" && isObject(part.value) ? part.value : {});

/** Before 0.4.0, this context marked a post as the copy of a message to somebody else. */
function marksCopy(part: ContentPart): boolean {
  const fields = fieldsOf(part);
  return fields["conclave"] === "context" && "copyOf" in fields;
}

const isOldPart = (part: ContentPart): boolean => OLD_KINDS.includes(fieldsOf(part)["conclave"]) || marksCopy(part);

export const hasOldPart = (content: Content): boolean => content.some(isOldPart);

/** Returns what the author has said to the other members. That is nothing in an old signal or a copy. */
export const withoutOldParts = (content: Content): Content =>
  content.some(marksCopy) ? [] : content.filter((part) => !isOldPart(part));

/** Whether a file that begins with this text is the export of a thread. */
export const isOldExport = (start: string): boolean => start.startsWith('{"kind":"thread_header"');

export const OLD_EXPORT_ADVICE = "This is the export of a thread: check it with Conclave 0.4.0.";
