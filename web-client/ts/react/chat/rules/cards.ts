/**
 * A *card* is a data part that the app draws. Its buttons send a signed reply with one click, so they must work only once, and only for
 * the post that the person has read. This file finds each post's replies, and decides whether she can add one. Does no I/O.
 */
import type { ConversationSnapshot, Row } from "../../../conversations/rules/types.js";
import type { Writing } from "./notices.js";

/** A card can appear or move under the pointer just before a click. Browsers delay their permission prompts for the same reason. */
export const INPUT_DELAY_MS = 500;

/** A post, and the rows that reply to it. */
export interface Thread {
  readonly row: Row;
  readonly replies: readonly Row[];
}

/** Returns the thread of each row, by the row's hash. */
export function threadsOf(rows: readonly Row[]): ReadonlyMap<string, Thread> {
  const threads = new Map<string, { row: Row; replies: Row[] }>();
  for (const row of rows) if (!threads.has(row.hash)) threads.set(row.hash, { row, replies: [] });
  // Among four or more, a reply can be certified above its post. It has no quotation then, and is a reply all the same.
  // oxlint-disable-next-line conclave/no-raw-content
  for (const row of rows) threads.get(row.replyTo ?? "")?.replies.push(row);
  return threads;
}

/** After a liar has changed posts, any card may stand where she has read another. */
export const takesReplies = (writing: Writing, { changedRows }: Pick<ConversationSnapshot, "changedRows">): boolean =>
  writing === "open" && changedRows.length === 0;

export const awaitsOwnReply = ({ row, replies }: Thread): boolean =>
  row.status !== "failed" && !replies.some(({ mine }) => mine);

export const isSameThread = (one: Thread, other: Thread): boolean =>
  one.row === other.row &&
  one.replies.length === other.replies.length &&
  one.replies.every((reply, index) => reply === other.replies[index]);
