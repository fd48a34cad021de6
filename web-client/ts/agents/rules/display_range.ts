/**
 * Decides how much of a history must be read to compute one post's marks and quotation. Every post that is read is
 * also verified, so the range starts small and has a fixed upper bound. Does no I/O.
 */
import { readContentCached } from "../../rules/display/display.js";
import type { HistoryEntry } from "../../rules/types.js";

/** The successive numbers of earlier posts to read. */
export const POSTS_ABOVE = [1, 4, 32, 128] as const;

/** The number of later posts to read if the post's context lists one that is not above it. */
export const POSTS_BELOW = 32;

/**
 * The number of earlier posts that suffices for a post that refers to none. Every post of an agent that never reads its
 * replies is of this kind, so it gets a lower bound.
 */
const UNREFERENCED_POSTS_MAX = 32;

/** Returns whether reading further back than `above`, the posts just before `post`, could change its display. */
export function needsEarlierPosts(post: HistoryEntry, above: readonly HistoryEntry[]): boolean {
  if (above.length === post.position) return false;
  const { context } = readContentCached(post.content);
  if (context !== undefined && lacksAny(above, [context.after, context.replyTo])) return true;
  if (above.length >= UNREFERENCED_POSTS_MAX) return false;
  // Without a context, only the posts since the author's previous one matter.
  return context === undefined ? above.every(({ author }) => author !== post.author) : context.after === null;
}

/** Returns whether the context of `post` lists a post that is not in `above`, and so may have been certified later. */
export function needsLaterPosts(post: HistoryEntry, above: readonly HistoryEntry[]): boolean {
  const { announced = [], meanwhile = [] } = readContentCached(post.content).context ?? {};
  return lacksAny(above, [...announced, ...meanwhile]);
}

const lacksAny = (posts: readonly HistoryEntry[], hashes: readonly (string | null | undefined)[]): boolean =>
  hashes.some((hash) => hash && !posts.some((post) => post.hash === hash));
