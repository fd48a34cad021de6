// Chooses the posts that a receipt includes.

import type { PostContext } from "@conclave/client";

/** The maximum distance between a receipt's first and last posts, so that the receipt fits into one database row. */
export const DISTANCE_MAX = 20;

interface Entry {
  hash: string;
  position: number;
  context: PostContext | undefined;
}

/** The positions of a receipt's first and last posts. */
interface Range {
  from: number;
  to: number;
}

/**
 * Widens `range` until it includes every post among `entries` that its posts cite, because a receipt without them would
 * carry a warning. For example, a quick "Yes" cites the posts that were on the screen but not yet certified.
 *
 * `absent` lists the cited posts that are not among `entries`, or are too far away to include.
 */
export function widen(range: Range, entries: readonly Entry[]): Range & { absent: string[] } {
  const included = entries.filter(({ position }) => range.from <= position && position <= range.to);
  const absent = included.flatMap(citedBy).filter((cited) => !included.some(({ hash }) => hash === cited));
  const positions = entries.filter(({ hash }) => absent.includes(hash)).map(({ position }) => position);
  const wider = { from: Math.min(range.from, ...positions), to: Math.max(range.to, ...positions) };
  return positions.length > 0 && wider.to - wider.from <= DISTANCE_MAX ? widen(wider, entries) : { ...range, absent };
}

/** Returns the hashes that a post's context cites, except for its `after` post, which an excerpt may leave out. */
function citedBy({ context }: Entry): string[] {
  const { after, replyTo, announced = [], meanwhile = [] } = context ?? {};
  return [...announced, ...meanwhile, ...(replyTo && replyTo !== after ? [replyTo] : [])];
}
