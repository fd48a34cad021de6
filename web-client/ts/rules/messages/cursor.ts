/** How far a conversation's history is read for threads, and what it has besides messages. Does no I/O. */
import type { ContentReading } from "../content/read.js";
import type { Address } from "../types.js";

export interface Cursor {
  /** The position of the first post that is not read. */
  readonly next: number;
  /** The plain posts are from `start` to before `end`. Absent if the history has none. */
  readonly plain?: { readonly start: number; readonly end: number } | undefined;
  /** When the newest plain post was written, but not later than its arrival. */
  readonly time?: number | undefined;
}

export const NO_CURSOR: Cursor = { next: 0 };

/** Whether a post is a row by itself. It is, unless it is a signal or carries a message to one device. */
export const isPlain = (conversation: Address, { signal, message }: ContentReading): boolean =>
  signal === undefined && (message === undefined || conversation.startsWith("group:"));

/** Joins what two readers have found, in any order. */
export function merged(one: Cursor, other: Cursor): Cursor {
  const [a = other.plain, b = a] = [one.plain, other.plain];
  return {
    next: Math.max(one.next, other.next),
    plain: a && b && { start: Math.min(a.start, b.start), end: Math.max(a.end, b.end) },
    time: Math.max(one.time ?? 0, other.time ?? 0) || undefined,
  };
}
