/**
 * Each section of the list has the newest first, and must be sorted without reading every history. So each conversation has one stored
 * `Latest`. These rules compute it, and choose the post that the list shows. Does no I/O.
 *
 * A conversation is placed at the time when the backend got its newest post. If that is not known, the author's date counts, but not later
 * than the moment when the list first had that post. So no author can stay on top, and marking a post as read moves nothing.
 */
import type { ConversationSummary, RowHeader } from "./types.js";

/** The two parts of the list, in their order. */
export type Section = "known" | "strangers";

type Summaries = readonly ConversationSummary[];

/** The first `limit` lines of each section. */
export function sectionsOf(lines: Summaries, limit: number): Record<Section, Summaries> {
  return {
    known: lines.filter(({ isFromStranger }) => !isFromStranger).slice(0, limit),
    strangers: lines.filter(({ isFromStranger }) => isFromStranger).slice(0, limit),
  };
}

/** `strangers` was read earlier, so it may still have a line that is known by now. */
export function joinSections(known: Summaries, strangers: Summaries): Summaries {
  const listed = new Set(known.map(({ address }) => address));
  return [...known, ...strangers.filter(({ address }) => !listed.has(address))];
}

/**
 * The post that the list shows. An uncertified post stands last for as long as its author is away, also while a larger group certifies
 * later posts. So it must be dated between the last certified post and now.
 */
export function lastOf(rows: readonly RowHeader[], now: number): RowHeader | undefined {
  const certified = rows.findLast(({ status }) => status === "certified");
  const since = certified?.receivedAt ?? certified?.at;
  const isLater = ({ receivedAt, at = -Infinity }: RowHeader): boolean =>
    since === undefined || (receivedAt === undefined ? at >= since && at <= now : receivedAt >= since);
  return rows.findLast((row) => row === certified || isLater(row));
}

/** Whether these last rows are enough for {@link lastOf}. */
export const decidesLast = ({ rows, hasOlder }: { rows: readonly RowHeader[]; hasOlder: boolean }): boolean =>
  !hasOlder || rows.some(({ status }) => status === "certified");

/** A conversation's position in the list. */
export interface Latest {
  /** How many posts were certified when this was computed. With another number, it is out of date. */
  readonly posts: number;
  /** The hash of the post that {@link lastOf} has chosen; `null` if none was found. */
  readonly hash: string | null;
  /** In milliseconds since the epoch; 0 without such a post. */
  readonly time: number;
}

/** The position after a read has found `last`. Its time never goes back. */
export function latestAfter(
  before: Latest | undefined,
  last: Pick<RowHeader, "hash" | "at" | "receivedAt"> | undefined,
  posts: number,
  now: number,
): Latest {
  const { hash = null, time = 0 } = before ?? {};
  if (last === undefined || last.hash === hash) return { posts, hash, time };
  return { posts, hash: last.hash, time: Math.max(time, Math.min(last.receivedAt ?? last.at ?? now, now)) };
}

/** Whether a later read of `last` gives this position's time again. It does not if the list's own clock, or an earlier post, has decided. */
export function isReproducible({ time }: Latest, last: Pick<RowHeader, "at" | "receivedAt"> | undefined): boolean {
  return last?.receivedAt === undefined ? last?.at === time : last.receivedAt >= time;
}

/** A conversation without a post comes first while it is an invitation, and last otherwise. */
export const sortingTime = (latest: Latest | undefined, isInvitation: boolean): number =>
  latest?.time || (isInvitation ? Number.MAX_SAFE_INTEGER : 0);
