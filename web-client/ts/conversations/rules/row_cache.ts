/**
 * A view may have thousands of rows, and each stage of a new post changes only the last few. This cache keeps the rows before the first
 * change, and has `rowsOf` make the others. Its result always equals that of `rowsOf` for all posts. Does no I/O.
 */
import { commonPrefixLength } from "../../rules/util/common_prefix.js";
import { keyOf, type RowFacts, rowsOf, type ShownPost } from "./rows.js";
import type { Row } from "./types.js";

/** The facts on which every row depends. */
const sharedFactsOf = ({ members, ending }: RowFacts): string => JSON.stringify([members, ending]);

export class RowCache {
  /** The last call, if it made one row for each post, and no row depended on another post. */
  #last: { readonly posts: readonly ShownPost[]; readonly rows: readonly Row[]; readonly facts: RowFacts } | undefined;
  /** The index of each of those posts, under its hash and under its key. */
  readonly #indexes = new Map<string, number>();

  /** A post's time of arrival must not change between calls. */
  rowsOf(posts: readonly ShownPost[], facts: RowFacts): readonly Row[] {
    const unchanged = this.#countUnchanged(posts, facts);
    this.#indexFrom(unchanged, posts);
    // A repeated hash or key changes other rows too, and a hidden post has no row.
    const isPlain = this.#indexes.size === 2 * posts.length && ![...facts.checks.values()].includes("unaccepted");
    const kept = this.#last?.rows.slice(0, isPlain ? unchanged : 0) ?? [];
    const rows = kept.concat(rowsOf(posts.slice(kept.length), facts));
    this.#last = isPlain ? { posts, rows, facts } : undefined;
    return rows;
  }

  #countUnchanged(posts: readonly ShownPost[], facts: RowFacts): number {
    const last = this.#last;
    if (last === undefined || sharedFactsOf(last.facts) !== sharedFactsOf(facts)) return 0;
    const { unread, checks } = last.facts;
    const marked = [...unread, ...facts.unread].filter((hash) => unread.has(hash) !== facts.unread.has(hash));
    const judged = [...checks.keys(), ...facts.checks.keys()].filter(
      (post) => checks.get(post) !== facts.checks.get(post),
    );
    let count = commonPrefixLength(last.posts, posts);
    for (const hash of [...marked, ...judged.map((post) => post.hash)])
      count = Math.min(count, this.#indexes.get(hash) ?? count);
    return count;
  }

  #indexFrom(start: number, posts: readonly ShownPost[]): void {
    if (start === 0) this.#indexes.clear();
    for (const post of this.#last?.posts.slice(start) ?? []) {
      this.#indexes.delete(post.hash);
      this.#indexes.delete(keyOf(post));
    }
    for (const [offset, post] of posts.slice(start).entries())
      this.#indexes.set(post.hash, start + offset).set(keyOf(post), start + offset);
  }
}
