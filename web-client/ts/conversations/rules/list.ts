/**
 * The rules for sorting the conversation list and choosing the post shown for each conversation. Each section is sorted
 * newest first, and to avoid reading every history, each conversation has a stored sort position (`SortPosition`). Does
 * no I/O.
 *
 * A conversation is sorted by the time at which its newest post reached the backend. If that is unknown, the author's
 * timestamp is used, capped at the time when the list first saw the post. An author therefore cannot keep a
 * conversation at the top, and marking a post as read does not change the order.
 */
import type { ConversationSummary, RowHeader } from "./types.js";

/** The two sections of the conversation list, in display order. */
export type ListSection = "known" | "strangers";

type ConversationSummaries = readonly ConversationSummary[];

/** Splits conversation summaries into sections, keeping the first `limit` of each. */
export function splitIntoSections(
  summaries: ConversationSummaries,
  limit: number,
): Record<ListSection, ConversationSummaries> {
  return {
    known: summaries.filter(({ isFromStranger }) => !isFromStranger).slice(0, limit),
    strangers: summaries.filter(({ isFromStranger }) => isFromStranger).slice(0, limit),
  };
}

/**
 * Concatenates the two sections without duplicates. `strangers` was read earlier, so it may still contain a
 * conversation that has since become known.
 */
export function joinSections(known: ConversationSummaries, strangers: ConversationSummaries): ConversationSummaries {
  const listed = new Set(known.map(({ address }) => address));
  return [...known, ...strangers.filter(({ address }) => !listed.has(address))];
}

/**
 * Returns the post that the list shows for a conversation. An uncertified post stays at the end for as long as its
 * author is offline, even while a larger group certifies later posts, so it is skipped if it is older than the last
 * certified post. If its arrival time is unknown, its author's date must lie between that post and now.
 */
export function pickLastPost(rows: readonly RowHeader[], now: number): RowHeader | undefined {
  const certified = rows.findLast(({ status }) => status === "certified");
  const since = certified?.receivedAt ?? certified?.at;
  const isLater = ({ receivedAt, at = -Infinity }: RowHeader): boolean =>
    since === undefined || (receivedAt === undefined ? at >= since && at <= now : receivedAt >= since);
  return rows.findLast((row) => row === certified || isLater(row));
}

/** Returns whether these trailing rows are enough for {@link pickLastPost} to choose a post. */
export const canPickLastPost = (rows: readonly RowHeader[], hasOlder: boolean): boolean =>
  !hasOlder || rows.some(({ status }) => status === "certified");

/** A conversation's sort position in the list. */
export interface SortPosition {
  /**
   * The number of certified posts when this position was computed. The position is stale if that number has changed.
   */
  readonly posts: number;
  /** The hash of the post chosen by {@link pickLastPost}, or `null` if none was found. */
  readonly hash: string | null;
  /** The time to sort by, in milliseconds since the epoch, or 0 if no post was found. */
  readonly time: number;
}

/** Returns a conversation's updated sort position, given its newest post `last`. The time never decreases. */
export function nextSortPosition(
  before: SortPosition | undefined,
  last: Pick<RowHeader, "hash" | "at" | "receivedAt"> | undefined,
  posts: number,
  now: number,
): SortPosition {
  const { hash = null, time = 0 } = before ?? {};
  if (last === undefined || last.hash === hash) return { posts, hash, time };
  return { posts, hash: last.hash, time: Math.max(time, Math.min(last.receivedAt ?? last.at ?? now, now)) };
}

/**
 * Returns whether this sort position's time could be recomputed from `last` alone. It cannot if the time came from the
 * local clock or from an earlier post.
 */
export function canRecomputePosition(
  { time }: SortPosition,
  last: Pick<RowHeader, "at" | "receivedAt"> | undefined,
): boolean {
  return last?.receivedAt === undefined ? last?.at === time : last.receivedAt >= time;
}

/**
 * Returns the time by which a conversation is sorted. One without posts comes first while it is an invitation, and last
 * otherwise.
 */
export const sortingTime = (position: SortPosition | undefined, isInvitation: boolean): number =>
  position?.time || (isInvitation ? Number.MAX_SAFE_INTEGER : 0);
