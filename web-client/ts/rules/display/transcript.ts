/**
 * A *transcript* is the list of posts that one reader has, in display order, indexed by hash and by author. It is
 * needed because a post's display depends on the surrounding posts. It may omit the start of the history, and may
 * contain one gap. Does no I/O.
 */
import type { AgentAddress, Post } from "../types.js";
import { commonPrefixLength } from "../util/common_prefix.js";

/** A post in a transcript. `position` is set only if the post is certified. */
export type TranscriptPost = Post & { readonly position?: number };

export class Transcript {
  /**
   * Whether the posts come from a file that leaves out the conversation's earlier posts. Unlike a view's older pages,
   * those can never be loaded. No record proves its position, so such posts are numbered from the start of the file and
   * `hasFirstPost` is `true`.
   */
  readonly isExcerpt: boolean;
  #posts: readonly TranscriptPost[] = [];
  #gapAt = Infinity;
  readonly #byHash = new Map<string, number>();
  readonly #byAuthor = new Map<AgentAddress, number[]>();

  constructor(isExcerpt = false) {
    this.isExcerpt = isExcerpt;
  }

  /**
   * Replaces the posts, re-indexing only from the first one that changed. `belowGap` is the first post after the gap,
   * which stands for posts that the reader has not received yet.
   */
  update(posts: readonly TranscriptPost[], belowGap?: TranscriptPost): this {
    const kept = commonPrefixLength(this.#posts, posts);
    for (const { author, hash } of this.#posts.slice(kept)) {
      this.#byAuthor.get(author)?.pop();
      if ((this.#byHash.get(hash) ?? kept) >= kept) this.#byHash.delete(hash);
    }
    for (const [offset, { author, hash }] of posts.slice(kept).entries()) {
      if (!this.#byAuthor.has(author)) this.#byAuthor.set(author, []);
      this.#byAuthor.get(author)?.push(kept + offset);
      if (!this.#byHash.has(hash)) this.#byHash.set(hash, kept + offset);
    }
    this.#posts = posts;
    this.#gapAt = belowGap === undefined ? Infinity : posts.lastIndexOf(belowGap);
    return this;
  }

  /** Whether the transcript starts with post number 1, so that there are no earlier posts to load. */
  get hasFirstPost(): boolean {
    return (this.#posts[0]?.position ?? 0) === 0;
  }

  get authors(): AgentAddress[] {
    return [...this.#byAuthor.keys()];
  }

  isBelowGap(index: number): boolean {
    return index >= this.#gapAt;
  }

  /**
   * Returns the post at `index`.
   *
   * @throws RangeError if there is no post at that index.
   */
  at(index: number): TranscriptPost {
    const post = this.#posts[index];
    if (post === undefined) throw new RangeError(`the transcript has no post ${index}`);
    return post;
  }

  /** Returns the 1-based number shown to users for the post at `index`, or `undefined` until the post is certified. */
  postNumber(index: number): number | undefined {
    const { position } = this.at(index);
    return position === undefined ? undefined : position + 1;
  }

  /**
   * Returns the index of the first post with this hash. A dishonest quorum can put the same post into an export twice,
   * and the first occurrence is the one that others may have replied to.
   */
  indexOf(hash: string): number | undefined {
    return this.#byHash.get(hash);
  }

  /** Returns the index of the first post by `author` after `index`, or `Infinity` if there is none. */
  nextIndexByAuthor(index: number, author: AgentAddress): number {
    const indexes = this.#byAuthor.get(author) ?? [];
    return indexes[lowerBound(indexes, index + 1)] ?? Infinity;
  }

  /** Returns the index of the last post by `author` before `index`, or -1 if there is none. */
  previousIndexByAuthor(index: number, author: AgentAddress): number {
    const indexes = this.#byAuthor.get(author) ?? [];
    return indexes[lowerBound(indexes, index) - 1] ?? -1;
  }
}

/** Returns how many elements of `sorted` are less than `limit`, using binary search. */
function lowerBound(sorted: readonly number[], limit: number): number {
  let low = 0;
  let high = sorted.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((sorted[middle] ?? limit) < limit) low = middle + 1;
    else high = middle;
  }
  return low;
}
