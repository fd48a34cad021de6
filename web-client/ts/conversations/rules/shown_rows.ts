/**
 * Until his posts are certified, a dishonest author can replace, reorder or drop them, or put another above them. The reader may not
 * notice, because that can happen above the screen's edge. Her "yes" would then be signed as an answer to rows that she never read.
 * So this file remembers the rows that she has read, and decides which rows her next post names as `shown`. Does no I/O.
 */
import type { AgentAddress } from "../../rules/types.js";
import type { Row } from "./types.js";

/** A liar chooses how often his posts change. */
const LATER_ROWS_MAX = 1_024;

/** The position after the last certified row. */
const endOf = (rows: readonly Row[]): number => (rows.findLast(({ entry }) => entry)?.entry?.position ?? -1) + 1;

/** The certified rows from this position on, and all uncertified ones. */
function rowsFrom(position: number, rows: readonly Row[]): Row[] {
  return rows.slice(rows.findLastIndex(({ entry }) => entry !== undefined && entry.position < position) + 1);
}

function without(rows: readonly Row[], others: readonly Row[]): Row[] {
  const hashes = new Set(others.map(({ hash }) => hash));
  return rows.filter(({ hash }) => !hashes.has(hash));
}

/** Whether the posts of `author` in `present` begin with his posts in `read`. Others may have come in only where `read` has a gap. */
function continues(author: AgentAddress, read: readonly Row[], present: readonly Row[]): boolean {
  const hashes = present.flatMap((row) => (row.author === author ? row.hash : []));
  let next = 0;
  let isBelowGap = false;
  for (const row of read) {
    isBelowGap ||= row.followsGap;
    if (row.author !== author) continue;
    if (isBelowGap) next = hashes.indexOf(row.hash, next);
    if (hashes[next] !== row.hash) return false;
    next += 1;
    isBelowGap = false;
  }
  return true;
}

/**
 * Remembers the rows of one conversation that a person has read, so that her answer names them even if their author changes them first.
 * `<Chat>` uses it by itself. In each method, `rows` are the view's newest rows, and `seen` are those that she has reached, by default all.
 *
 * @example
 * ```ts
 * const shownRows = new ShownRows(endpoint.address);
 * view.subscribe(({ rows }) => shownRows.see(rows));
 * const shown = shownRows.forPost(view.get().rows); // at her first key
 * await view.send("Yes", { shown });
 * shownRows.answer(view.get().rows);
 * ```
 */
export class ShownRows {
  readonly #own: AgentAddress | undefined;
  /** The rows that she had seen before any contradiction. Empty if none of them can change. */
  #read: readonly Row[] = [];
  /** The announced rows that she has seen since. Without them, a liar could show a second offer, and then return to his first. */
  #later: readonly Row[] = [];

  /** `own` is the endpoint's `address`. */
  constructor(own: AgentAddress | undefined) {
    this.#own = own;
  }

  /** Whether an author's posts are no longer those that she has read. The order among different authors may change. */
  isContradictedBy(rows: readonly Row[]): boolean {
    if (!this.#canCompare(rows)) return false;
    const end = endOf(this.#read);
    const read = rowsFrom(end, this.#read);
    const present = rowsFrom(end, rows);
    const authors = new Set(this.#announcedIn(read).map(({ author }) => author));
    return [...authors].some((author) => !continues(author, read, present)) || without(this.#later, present).length > 0;
  }

  /** The `shown` of a post that she begins now. */
  forPost(rows: readonly Row[], seen: readonly Row[] = rows): readonly Row[] {
    return this.isContradictedBy(rows) ? [...this.#read, ...this.#later] : seen;
  }

  /** Call this whenever the rows on her screen change. */
  see(rows: readonly Row[], seen: readonly Row[] = rows): void {
    const announced = this.#announcedIn(seen);
    const known = [...this.#announcedIn(this.#read), ...this.#later];
    if (this.isContradictedBy(rows)) {
      this.#later = [...this.#later, ...without(announced, known)].slice(0, LATER_ROWS_MAX);
      return;
    }
    // After a return from another conversation, she has at first reached fewer rows than she has read.
    const isBehind = this.#canCompare(rows) && without(known, rowsFrom(endOf(this.#read), seen)).length > 0;
    if (isBehind || seen.length === 0) return;
    this.#read = announced.length > 0 ? seen : [];
    this.#later = [];
  }

  /** Call this when she has sent a post, which says what she had read. */
  answer(rows: readonly Row[], seen: readonly Row[] = rows): void {
    this.#read = [];
    this.#later = [];
    this.see(rows, seen);
  }

  /** The posts that she has read may lie above the loaded rows by now. */
  #canCompare([first]: readonly Row[]): boolean {
    return this.#read.length > 0 && (first?.entry?.position ?? 0) <= endOf(this.#read);
  }

  #announcedIn(rows: readonly Row[]): Row[] {
    return rowsFrom(Infinity, rows).filter(({ author }) => author !== this.#own);
  }
}
