/**
 * Computes how a view's sliding window moves over the history. A view loads only a window because a history can be too
 * long to keep in memory. Does no I/O.
 */

/** How many pages of new posts a window may have missed before it stops catching up and jumps to the last page. */
const PAGES_BEHIND_MAX = 10;

/** A range of history positions, from `start` (inclusive) to `end` (exclusive). */
export interface HistoryWindow {
  readonly start: number;
  /** The first position to load. The posts before `start` are not displayed, but the displayed ones refer to them. */
  readonly from: number;
  /** The length of the history when the window was placed. */
  readonly total: number;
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
  const isFarBehind = window?.end === Infinity && total - window.total > PAGES_BEHIND_MAX * pageSize;
  // Only `Endpoint.forget` makes a history shorter.
  const last = isFarBehind || total < (window?.total ?? 0) ? undefined : window;
  const moved = moveUnclamped(last ?? newest, move, pageSize) ?? newest;
  const start = Math.max(moved.start, 0);
  // Keep the earlier posts if the window moves up, or a reply to a very old post would load them again for each page.
  const from = last !== undefined && start <= last.start ? Math.min(last.from, start) : start;
  return { start, end: moved.end >= total ? Infinity : moved.end, from, total };
}

type Range = Pick<HistoryWindow, "start" | "end">;

function moveUnclamped({ start, end }: Range, move: WindowMove, pageSize: number): Range | undefined {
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
