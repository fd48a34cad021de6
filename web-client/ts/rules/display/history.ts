/** A program that reads a history without a view must show what a view shows. Does no I/O. */
import type { HistoryEntry } from "../types.js";
import { displayOf } from "./display.js";
import { Transcript } from "./transcript.js";
import type { PostDisplay } from "./types.js";

/**
 * Adds to consecutive posts of a history what each shows, as in the rows of a view. Quotations and marks depend on the posts around,
 * so pass more posts than you show.
 *
 * @param retired The hashes of the posts whose device is retired or suspended, as `judgePost` tells.
 */
export function withDisplay(
  entries: readonly HistoryEntry[],
  retired: ReadonlySet<string>,
): (HistoryEntry & PostDisplay)[] {
  const transcript = new Transcript().update(entries);
  return entries.map((entry, index) => ({
    ...entry,
    ...displayOf(transcript, index, ({ hash }) => (retired.has(hash) ? "retired" : "active")),
  }));
}
