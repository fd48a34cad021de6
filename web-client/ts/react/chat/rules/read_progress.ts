/**
 * A post says which rows its author has seen, and a row that she has not seen must stay unread. So a chat counts a row as seen only when
 * its end has been on the screen, or lies above one that has. This file keeps that count, and places the line "New". Does no I/O.
 */
import type { Row } from "../../../conversations/rules/types.js";

/** How far a person has read one conversation. Each change returns a new value, and otherwise the same one. */
export class ReadProgress {
  /** The hash that each row had when she saw it last, by its key. */
  readonly #seen: ReadonlyMap<string, string>;
  /** `returning` lasts until the person sees her first unread row, or writes. */
  readonly #phase: "returning" | "reading";
  /** The key of the row below the line "New". */
  readonly firstNew: string | undefined;

  constructor(
    seen: ReadonlyMap<string, string> = new Map(),
    phase: "returning" | "reading" = "returning",
    firstNew?: string,
  ) {
    this.#seen = seen;
    this.#phase = phase;
    this.firstNew = firstNew;
  }

  seenOf(rows: readonly Row[]): Row[] {
    return rows.filter((row) => this.#isSeen(row));
  }

  /** Whether neither `show` nor `see` would change anything, so that the screen need not be measured. */
  isUpToDate(rows: readonly Row[]): boolean {
    return this.show(rows) === this && rows.every((row) => this.#isSeen(row));
  }

  /** How many posts of others the person has not reached. */
  unseenIn(rows: readonly Row[]): number {
    return rows.filter((row) => !row.mine && !this.#isSeen(row)).length;
  }

  /** The chat is on the screen. If the person returns to unread rows, the line moves to the first. */
  show(rows: readonly Row[]): ReadProgress {
    const first = this.#phase === "returning" ? rows.find(({ isUnread }) => isUnread) : undefined;
    return first === undefined ? this : new ReadProgress(this.#seen, "reading", first.key);
  }

  /** The first `count` rows end above the lower edge of the screen. */
  see(rows: readonly Row[], count: number): ReadProgress {
    const reached = rows.slice(0, count);
    if (reached.every((row) => this.#isSeen(row))) return this;
    const keys = new Set(rows.map(({ key }) => key));
    const seen = new Map([...this.#seen].filter(([key]) => keys.has(key)));
    for (const { key, hash } of reached) seen.set(key, hash);
    return new ReadProgress(seen, this.#phase, this.firstNew);
  }

  /** The chat has left the screen. */
  hide(): ReadProgress {
    return this.#phase === "returning" ? this : new ReadProgress(this.#seen, "returning", this.firstNew);
  }

  /** The person has sent a post, so nothing above it is new to her. */
  answer(): ReadProgress {
    return new ReadProgress(this.#seen, "reading");
  }

  #isSeen({ key, hash }: Row): boolean {
    return this.#seen.get(key) === hash;
  }
}
