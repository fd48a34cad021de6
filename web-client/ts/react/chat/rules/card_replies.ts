/**
 * Finds each post's replies, and decides whether the user can reply from an *app card* (a data part that the app
 * renders). A card's buttons send a signed reply with one click, so they must work only once, and only for the post
 * that the user has read. Does no I/O.
 */
import type { ConversationSnapshot, Row } from "../../../conversations/rules/types.js";
import type { ComposerMode } from "./notice_banners.js";

/**
 * How long an app card ignores clicks after it appears or moves, in case it landed under the pointer just before a
 * click. Browsers delay their permission prompts for the same reason.
 */
export const INPUT_DELAY_MS = 500;

/** A post, and the rows that reply to it. */
export interface Thread {
  readonly row: Row;
  readonly replies: readonly Row[];
}

/** Returns each row's thread, keyed by the row's hash. */
export function buildThreads(rows: readonly Row[]): ReadonlyMap<string, Thread> {
  const threads = new Map<string, { row: Row; replies: Row[] }>();
  for (const row of rows) if (!threads.has(row.hash)) threads.set(row.hash, { row, replies: [] });
  // With four or more members, a reply can be certified before the post that it answers. It then has no quotation, but
  // still counts as a reply.
  // oxlint-disable-next-line conclave/no-raw-content
  for (const row of rows) threads.get(row.replyTo ?? "")?.replies.push(row);
  return threads;
}

/**
 * Returns whether the user can reply from the chat's app cards (data parts that the app renders with reply buttons).
 * Replies are disabled after a dishonest author has changed posts, because any card may have replaced the one that the
 * user read.
 */
export const acceptsCardReplies = (
  writing: ComposerMode,
  { changedRows }: Pick<ConversationSnapshot, "changedRows">,
): boolean => writing === "open" && changedRows.length === 0;

export const awaitsOwnReply = ({ row, replies }: Thread): boolean =>
  row.status !== "failed" && row.outbox === undefined && !replies.some(({ mine }) => mine);

/** Returns the replies that a card is told about. One that the outbox has refused must not look like an answer. */
export const repliesToShow = ({ replies }: Thread): readonly Row[] =>
  replies.filter(({ outbox, status }) => outbox === undefined || status !== "failed");

export const isSameThread = (one: Thread, other: Thread): boolean =>
  one.row === other.row &&
  one.replies.length === other.replies.length &&
  one.replies.every((reply, index) => reply === other.replies[index]);
