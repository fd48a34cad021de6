/**
 * Caches a view's rows between reads. A view may have thousands of rows, but each stage of a new post changes only the
 * last few, so the cache reuses the rows before the first change and calls `buildRow` for the rest. The result is
 * always the same as with an empty cache. Does no I/O.
 */
import { dependsOnLaterPosts } from "../../rules/display/post_order_warnings.js";
import { Transcript } from "../../rules/display/transcript.js";
import { commonPrefixLength } from "../../rules/util/common_prefix.js";
import { type RowInputs, buildRow, type ShownPost } from "./post_rows.js";
import type { Row } from "./types.js";

/** Serialises the facts that affect every row, so that they can be compared between calls. */
const sharedInputsKey = ({ members, endReason, start }: RowInputs): string =>
  JSON.stringify([members, endReason, start]);

/**
 * The arguments and result of one call to `buildRows`. `rows` has one element per post, which is `undefined` if the
 * post has no row.
 */
interface CachedRows {
  readonly posts: readonly ShownPost[];
  readonly facts: RowInputs;
  readonly rows: readonly (Row | undefined)[];
}

export class RowCache {
  readonly #transcript = new Transcript();
  #last: CachedRows | undefined;

  /**
   * Yields the rows for `posts` lazily, so that the caller can pause between rows. Exhaust the generator before calling
   * this method again. A post's arrival time must not change between calls.
   */
  *buildRows(posts: readonly ShownPost[], facts: RowInputs): Generator<Row, undefined> {
    const unchanged = this.#countUnchanged(posts, facts);
    const transcript = this.#transcript.update(posts, facts.belowGap);
    const rows: (Row | undefined)[] = [];
    for (const [index, post] of posts.entries()) {
      const kept = index < unchanged ? this.#last?.rows[index] : undefined;
      const row = kept && !kept.marks.some(dependsOnLaterPosts) ? kept : buildRow(post, transcript, index, facts);
      rows.push(row);
      if (row !== undefined) yield row;
    }
    this.#last = { posts, facts, rows };
  }

  #countUnchanged(posts: readonly ShownPost[], facts: RowInputs): number {
    const last = this.#last;
    if (last === undefined || sharedInputsKey(last.facts) !== sharedInputsKey(facts)) return 0;
    const { unread, checks } = last.facts;
    const marked = [...unread, ...facts.unread].filter((hash) => unread.has(hash) !== facts.unread.has(hash));
    const judged = [...checks.keys(), ...facts.checks.keys()].filter(
      (post) => checks.get(post) !== facts.checks.get(post),
    );
    const gaps = last.facts.belowGap === facts.belowGap ? [] : [last.facts.belowGap ?? [], facts.belowGap ?? []].flat();
    let count = commonPrefixLength(last.posts, posts);
    for (const hash of [...marked, ...[...judged, ...gaps].map((post) => post.hash)])
      count = Math.min(count, this.#transcript.indexOf(hash) ?? count);
    return count;
  }
}
