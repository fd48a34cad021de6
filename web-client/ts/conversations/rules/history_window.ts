/**
 * Computes how a view's sliding window moves over the history. A view loads only a window because a history can be too
 * long to keep in memory. Does no I/O.
 */

/** A range of history positions, from `start` (inclusive) to `end` (exclusive). */
export interface HistoryWindow {
  readonly start: number;
  /** The exclusive end of the range, or `Infinity` while the window extends to include new posts as they arrive. */
  readonly end: number;
}

export type WindowMove =
  | "stay"
  /** `older` and `newer` extend the window by one page. */
  | "older"
  | "newer"
  /**
   * The remaining moves replace the window with a single page: the last page, the page before the window, or the page
   * around position `at`.
   */
  | "newest"
  | "previous"
  | { readonly at: number };

/**
 * Returns the window that results from applying `move`. `total` is the length of the history. If `window` is
 * `undefined`, the move starts from the last page.
 */
export function moveWindow(
  window: HistoryWindow | undefined,
  move: WindowMove,
  total: number,
  pageSize: number,
): HistoryWindow {
  const newest = { start: total - pageSize, end: total };
  const { start, end } = moveUnclamped(window ?? newest, move, pageSize) ?? newest;
  return { start: Math.max(start, 0), end: end >= total ? Infinity : end };
}

function moveUnclamped({ start, end }: HistoryWindow, move: WindowMove, pageSize: number): HistoryWindow | undefined {
  switch (move) {
    case "stay":
      return { start, end };
    case "older":
      return { start: start - pageSize, end };
    case "newer":
      return { start, end: end + pageSize };
    case "newest":
      return undefined;
    case "previous":
      return { start: start - pageSize, end: start };
    default:
      return { start: move.at - Math.floor(pageSize / 2), end: move.at + Math.ceil(pageSize / 2) };
  }
}
