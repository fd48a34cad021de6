/** Lets a program that reads a history directly display its posts exactly as a view would. Does no I/O. */
import type { HistoryEntry } from "../types.js";
import { buildPostDisplay } from "./display.js";
import { Transcript } from "./transcript.js";
import type { PostDisplay } from "./types.js";

/**
 * Adds display information to consecutive history entries, as in the rows of a view. Quotations and marks (notes and
 * warnings on how a post could be misread) depend on the surrounding posts, so pass more posts than you show.
 *
 * @param retired The hashes of the posts whose device is retired or suspended, according to `checkAuthor`.
 */
export function withDisplay(
  entries: readonly HistoryEntry[],
  retired: ReadonlySet<string>,
): (HistoryEntry & PostDisplay)[] {
  const transcript = new Transcript().update(entries);
  return entries.map((entry, index) => ({
    ...entry,
    ...buildPostDisplay(transcript, index, ({ hash }) => (retired.has(hash) ? "retired" : "active")),
  }));
}
