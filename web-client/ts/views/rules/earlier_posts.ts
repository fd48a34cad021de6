/**
 * Decides how many of the posts before its window a view loads without displaying them. They are needed when a visible
 * post quotes one of them, or lists one among the posts that its author was shown. Does no I/O.
 */
import type { HistoryWindow } from "../../conversations/rules/history_window.js";
import type { Row } from "../../conversations/rules/types.js";
import type { Content, Post } from "../../rules/types.js";
import { memoized } from "../../rules/util/memoized.js";

const EARLIER_POSTS_MAX = 512;

/** The minimum and maximum size of a batch. Within these bounds, each batch doubles the number of earlier posts. */
const STEP = { min: 8, max: 64 };

/**
 * The total content length, in characters, at which no more earlier posts are read. Once parsed, nested data takes
 * twenty times as much memory as its text.
 */
const LENGTH_MAX = 1_500_000;

const lengthOf = /* @__PURE__ */ memoized((content: Content) => JSON.stringify(content).length);

/** Returns the window with one more batch of posts than `earlier`, or `undefined` if a limit has been reached. */
export function withMoreEarlierPosts(window: HistoryWindow, earlier: readonly Post[]): HistoryWindow | undefined {
  const count = window.start - window.from;
  const wanted = count + Math.min(Math.max(count, STEP.min), STEP.max);
  const from = Math.max(window.start - Math.min(wanted, EARLIER_POSTS_MAX), 0);
  const hasRoom = earlier.reduce((sum, { content }) => sum + lengthOf(content), 0) < LENGTH_MAX;
  return from < window.from && hasRoom ? { ...window, from } : undefined;
}

const isUnchecked = ({ kind }: Row["marks"][number]): boolean => kind === "unchecked";

/**
 * Returns whether any row refers to a post that may precede the loaded posts. If there is a gap, uncertified rows are
 * ignored, because the posts that they refer to are more likely to be in the gap.
 */
export function needsEarlierPosts(rows: readonly Row[], hasGap: boolean): boolean {
  return rows.some(
    ({ entry, marks, quotation }) =>
      (entry !== undefined || !hasGap) && (quotation === "not-shown" || marks.some(isUnchecked)),
  );
}
