/**
 * A person may answer tomorrow what she has read today, and a dishonest author can change his announced posts in between. This file says
 * what a store keeps of those posts, and whether the conversation still has them (decision 0090). Does no I/O.
 */
import type { AnnouncedPosts, PostContext } from "../../rules/content/read.js";
import { announcedOf } from "../../rules/display/digest.js";
import type { Row } from "./types.js";
import type { Arrival } from "./unread.js";

/** No posts have this digest. */
const NO_MATCH = "0".repeat(64);

/** The announced posts that a person has read, in the terms of a context. */
export interface ReadPosts extends Pick<PostContext, "after"> {
  /** How many posts were certified then. */
  readonly start: number;
  readonly announced: AnnouncedPosts;
}

/** The others' pending rows, down to the last one that she has read, now or earlier. A preview's rows are not pending: a reload loses them. */
export function readRowsOf(rows: readonly Row[], pending: readonly Arrival[], read: ReadonlySet<string>): Row[] {
  const hashes = new Set(pending.map(({ hash }) => hash));
  const theirs = rows.filter(({ entry, mine, hash }) => entry === undefined && !mine && hashes.has(hash));
  return theirs.slice(0, theirs.findLastIndex(({ hash, isUnread }) => !isUnread || read.has(hash)) + 1);
}

/** As many of each author's first posts as she has read. `posts` begin at `start`. */
export function counterpartsOf({ announced }: ReadPosts, posts: readonly Arrival[]): Arrival[] {
  return Object.entries(announced.posts).flatMap(([author, count]) =>
    posts.filter((post) => post.author === author).slice(0, count),
  );
}

/** Whether each author's posts begin with those that she has read. `posts` begin at `start`. */
export const isKept = (read: ReadPosts, posts: readonly Arrival[]): boolean =>
  announcedOf(counterpartsOf(read, posts)).digest === read.announced.digest;

/** She has been shown two versions, and may mean either. With the digest of one, their author could have that one certified. */
export const unmatchable = (read: ReadPosts): ReadPosts => ({
  ...read,
  announced: { ...read.announced, digest: NO_MATCH },
});

export const isSame = (one: ReadPosts, other: ReadPosts | undefined): boolean =>
  one.start === other?.start && one.announced.digest === other.announced.digest;

/** The stored posts, and what a view has found. They are `unchecked` while its tab has not heard of all posts. */
export interface Comparison {
  readonly read: ReadPosts;
  readonly result: "kept" | "contradicted" | "unchecked";
}
