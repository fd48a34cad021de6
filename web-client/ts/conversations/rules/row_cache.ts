/**
 * A view may have thousands of rows, and each stage of a new post changes only the last few. This cache keeps the rows before the first
 * change, and has `rowOf` make the others. Its result always equals that of an empty cache. Does no I/O.
 */
import { dependsOnLaterPosts } from "../../rules/display/order.js";
import { Transcript } from "../../rules/display/transcript.js";
import { commonPrefixLength } from "../../rules/util/common_prefix.js";
import { type RowFacts, rowOf, type ShownPost } from "./rows.js";
import type { Row } from "./types.js";

/** The facts on which every row depends. */
const sharedFactsOf = ({ members, ending, start }: RowFacts): string => JSON.stringify([members, ending, start]);

/** One call, with a row or none for each post. */
interface Call {
  readonly posts: readonly ShownPost[];
  readonly facts: RowFacts;
  readonly rows: readonly (Row | undefined)[];
}

export class RowCache {
  readonly #transcript = new Transcript();
  #last: Call | undefined;

  /**
   * Makes each row when it is asked for, so a caller can pause between them. Take all rows before the next call. A post's time of arrival
   * must not change between calls.
   */
  *rowsOf(posts: readonly ShownPost[], facts: RowFacts): Generator<Row, undefined> {
    const unchanged = this.#countUnchanged(posts, facts);
    const transcript = this.#transcript.update(posts, facts.belowGap);
    const rows: (Row | undefined)[] = [];
    for (const [index, post] of posts.entries()) {
      const kept = index < unchanged ? this.#last?.rows[index] : undefined;
      const row = kept && !kept.marks.some(dependsOnLaterPosts) ? kept : rowOf(post, transcript, index, facts);
      rows.push(row);
      if (row !== undefined) yield row;
    }
    this.#last = { posts, facts, rows };
  }

  #countUnchanged(posts: readonly ShownPost[], facts: RowFacts): number {
    const last = this.#last;
    if (last === undefined || sharedFactsOf(last.facts) !== sharedFactsOf(facts)) return 0;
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
