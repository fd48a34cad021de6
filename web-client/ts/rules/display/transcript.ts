/**
 * What a post shows depends on the posts around it. A *transcript* is the posts that one reader has, in the order of its page, with
 * indexes by hash and by author. It can lack the start of the history, and can have one gap. Does no I/O.
 */
import type { AgentAddress, Post } from "../types.js";
import { commonPrefixLength } from "../util/common_prefix.js";

/** Only a certified post has a position. */
export type TranscriptPost = Post & { readonly position?: number };

export class Transcript {
  #posts: readonly TranscriptPost[] = [];
  #gapAt = Infinity;
  readonly #byHash = new Map<string, number>();
  readonly #byAuthor = new Map<AgentAddress, number[]>();

  /** Replaces the posts, and indexes those from the first change on. Posts that the reader has not got yet belong above `belowGap`. */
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

  /** Whether it begins with the conversation's first post. */
  get hasStart(): boolean {
    return (this.#posts[0]?.position ?? 0) === 0;
  }

  get authors(): AgentAddress[] {
    return [...this.#byAuthor.keys()];
  }

  isBelowGap(index: number): boolean {
    return index >= this.#gapAt;
  }

  /** @throws RangeError if no post has this index. */
  at(index: number): TranscriptPost {
    const post = this.#posts[index];
    if (post === undefined) throw new RangeError(`the transcript has no post ${index}`);
    return post;
  }

  /** The number by which people name a post; `undefined` until it is certified. */
  numberOf(index: number): number | undefined {
    const { position } = this.at(index);
    return position === undefined ? undefined : position + 1;
  }

  /** A quorum of liars can put one post into a file twice. The first is the one that others may have answered. */
  indexOf(hash: string): number | undefined {
    return this.#byHash.get(hash);
  }

  /** The index of an author's first post below an index; `Infinity` if there is none. */
  below(index: number, author: AgentAddress): number {
    const indexes = this.#byAuthor.get(author) ?? [];
    return indexes[lowerBound(indexes, index + 1)] ?? Infinity;
  }

  /** The index of an author's last post above an index; -1 if there is none. */
  above(index: number, author: AgentAddress): number {
    const indexes = this.#byAuthor.get(author) ?? [];
    return indexes[lowerBound(indexes, index) - 1] ?? -1;
  }
}

/** Counts the numbers below `limit`, by binary search. */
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
