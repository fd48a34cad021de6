/**
 * Converts posts into rows. A page must show exactly what an export proves, so each post becomes one row, in certified
 * order, and its visible content comes from `buildPostDisplay`, which the report on an export also uses. Does no I/O.
 *
 * A view may have thousands of rows, but each stage of a new post changes only the last few, so the rows before the
 * first change are reused. The result is always the same as with an empty cache.
 */
import {
  authorState,
  buildRowHeader,
  isInWindow,
  type RowInputs,
  type ServedPost,
} from "../../conversations/rules/post_rows.js";
import type { Row } from "../../conversations/rules/types.js";
import { buildPostDisplay, readContentCached } from "../../rules/display/display.js";
import { dependsOnLaterPosts } from "../../rules/display/post_order_warnings.js";
import { Transcript } from "../../rules/display/transcript.js";
import { commonPrefixLength } from "../../rules/util/common_prefix.js";

export class RowCache {
  readonly #transcript = new Transcript();
  /**
   * The arguments and result of the last call to `buildRows`. `rows` has one element per post, and `final` is the
   * number of leading rows that no later post can change.
   */
  #last: { posts: readonly ServedPost[]; facts: string; rows: readonly (Row | undefined)[]; final: number } | undefined;

  /**
   * Yields the rows for `posts` in batches: the unchanged ones together, and the others one by one, so that the caller
   * can pause between them. Exhaust the generator before calling this method again.
   */
  *buildRows(posts: readonly ServedPost[], inputs: RowInputs): Generator<readonly Row[], undefined> {
    const last = this.#last;
    const facts = JSON.stringify([inputs.members, inputs.endReason, inputs.start]);
    const unchanged = last?.facts === facts ? commonPrefixLength(last.posts, posts) : 0;
    const belowGap = posts.at(-1)?.isPreview ? posts.find(({ isPreview }) => isPreview) : undefined;
    this.#transcript.update(posts, belowGap);
    const rows = last?.rows.slice(0, Math.min(unchanged, last.final)) ?? [];
    if (rows.length > 0) yield rows.filter((row) => row !== undefined);
    let final = posts.length;
    for (const post of posts.slice(rows.length)) {
      const index = rows.length;
      const kept = index < unchanged ? last?.rows[index] : undefined;
      const row = kept && !kept.marks.some(dependsOnLaterPosts) ? kept : this.#buildRow(post, index, inputs, belowGap);
      if (row?.marks.some(dependsOnLaterPosts)) final = Math.min(final, index);
      rows.push(row);
      if (row !== undefined) yield [row];
    }
    this.#last = { posts, facts, rows, final };
  }

  #buildRow(post: ServedPost, index: number, inputs: RowInputs, belowGap: ServedPost | undefined): Row | undefined {
    const header = buildRowHeader(post, inputs);
    if (header === undefined) return undefined;
    const above = index > 0 ? (this.#transcript.at(index - 1) as ServedPost) : undefined;
    const followsHidden = above !== undefined && isInWindow(above, inputs) && authorState(above, inputs) === "hidden";
    return {
      ...header,
      ...buildPostDisplay(this.#transcript, index, (one) => authorState(one as ServedPost, inputs)),
      files: readContentCached(post.content).files,
      followsGap: post === belowGap || followsHidden,
    };
  }
}
