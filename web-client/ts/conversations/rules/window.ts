/** A history can be too long to keep in memory, so a view loads a sliding window of it. This file moves that window. Does no I/O. */

/** The positions from `start` to before `end`. */
export interface Window {
  readonly start: number;
  /** `Infinity` while the window follows the new posts. */
  readonly end: number;
}

export type Move =
  | "stay"
  /** These two add a page. */
  | "older"
  | "newer"
  /** The others replace the window with one page: the last, the one before the window, or the one around a position. */
  | "newest"
  | "previous"
  | { readonly at: number };

/** `total` is the length of the history. Without a `window`, it begins at the last page. */
export function moved(window: Window | undefined, move: Move, total: number, pageSize: number): Window {
  const newest = { start: total - pageSize, end: total };
  const { start, end } = unbounded(window ?? newest, move, pageSize) ?? newest;
  return { start: Math.max(start, 0), end: end >= total ? Infinity : end };
}

function unbounded({ start, end }: Window, move: Move, pageSize: number): Window | undefined {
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
