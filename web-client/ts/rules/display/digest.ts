/**
 * An author and every reader must compute the same digest of the posts that she was shown. `docs/evidence.md` describes it for other
 * programs, so change both together.
 */
import { sha256 } from "@noble/hashes/sha2.js";
import type { AnnouncedPosts } from "../content/read.js";
import type { AgentAddress, Post } from "../types.js";
import { hexOf } from "../util/hex.js";

/** The SHA-256 of a text, in hex. */
export const digestOf = (text: string): string => hexOf(sha256(new TextEncoder().encode(text)));

/** The digest is the SHA-256 of the posts' hashes, with nothing between them. The authors are sorted, and each one's posts keep their order. */
export function announcedOf(shown: readonly Pick<Post, "author" | "hash">[]): AnnouncedPosts {
  const grouped = shown.toSorted((one, other) => Number(one.author > other.author) - Number(one.author < other.author));
  const posts: Record<AgentAddress, number> = {};
  for (const { author } of grouped) posts[author] = (posts[author] ?? 0) + 1;
  return { posts, digest: digestOf(grouped.map(({ hash }) => hash).join("")) };
}

/** How many posts a digest stands for. */
export const countOf = ({ posts }: AnnouncedPosts): number =>
  Object.values(posts).reduce((sum, count) => sum + count, 0);
