/**
 * The list is sorted without reading every history, from one stored value for each conversation. This file computes that value. Does no I/O.
 *
 * A conversation is placed at the time that the author gave its newest post, but not later than the moment when the list first had
 * that post. So no author can stay on top, and marking a post as read moves nothing.
 */
import type { Row } from "./types.js";

export interface Latest {
  /** How many posts were certified when this was computed. With another number, it is out of date. */
  readonly posts: number;
  /** The hash of the newest post that is no signal; `null` if none was found. */
  readonly hash: string | null;
  /** In milliseconds since the epoch; 0 without such a post. */
  readonly time: number;
}

export function latestAfter(
  before: Latest | undefined,
  last: Pick<Row, "hash" | "at"> | undefined,
  posts: number,
  now: number,
): Latest {
  const { hash = null, time = 0 } = before ?? {};
  if (last === undefined || last.hash === hash) return { posts, hash, time };
  return { posts, hash: last.hash, time: Math.max(time, Math.min(last.at ?? now, now)) };
}

/** A conversation without a post comes first while it is an invitation, and last otherwise. */
export const sortingTime = (latest: Latest | undefined, isInvitation: boolean): number =>
  latest?.time || (isInvitation ? Number.MAX_SAFE_INTEGER : 0);
