/**
 * Decides which of a record's posts are *new*. A post is new in the first record that has it. A reply can also be
 * certified ahead of a post that its author had seen, and is then unreliable until that post follows, so it is new a
 * second time. No other post is, or its author could choose when it takes effect, for example by postdating it.
 */
import type { PostContext } from "../../rules/content/read.js";
import type { RecordProgress } from "./records.js";

export interface JudgedPost {
  readonly position: number;
  readonly hash: string;
  /** The user or agent that wrote the post. */
  readonly from: string;
  readonly context: PostContext | undefined;
  /** The result of `postObjections`. */
  readonly objections: readonly string[];
}

/** Returns whether a post lists later posts, none of them from its own author, who could have held that back. */
function hasWaitedForOthers({ context, position, from }: JudgedPost, posts: readonly JudgedPost[]): boolean {
  const listed = [...(context?.announced ?? []), ...(context?.meanwhile ?? [])];
  const later = posts.filter((post) => post.position > position && listed.includes(post.hash));
  return later.length > 0 && later.every((post) => post.from !== from);
}

/** Returns the positions of a record's new posts, and of those that may be new again in a later record. */
export function findNewPosts(
  posts: readonly JudgedPost[],
  before: Pick<RecordProgress, "posts" | "waiting">,
): { positions: Set<number>; waiting: number[] } {
  const positions = new Set<number>();
  const waiting: number[] = [];
  for (const post of posts) {
    const { position, objections } = post;
    const isFirstTime = position >= before.posts;
    if (!isFirstTime && !before.waiting?.includes(position)) continue;
    if (isFirstTime || (objections.length === 0 && hasWaitedForOthers(post, posts))) positions.add(position);
    if (objections.join() === "missing") waiting.push(position);
  }
  return { positions, waiting };
}
