/**
 * A post says which rows its author has seen, and a row that she has not seen must stay unread. So a chat counts a row as seen only when
 * it has been on the screen, or lies above one that has. This file keeps that count, and places the line "New". Does no I/O.
 */
import type { Row } from "../../conversations/rules/types.js";

/** How far a person has read one conversation. Each change returns a new value, and otherwise the same one. */
export class Reading {
  /** Hashes, because a dishonest author can replace the text of a row that is not certified. */
  readonly #seen: ReadonlySet<string>;
  /** `returning` lasts until the person sees her first unread row, or writes. */
  readonly #phase: "returning" | "reading";
  /** The key of the row below the line "New". */
  readonly firstNew: string | undefined;

  constructor(seen: ReadonlySet<string> = new Set(), phase: "returning" | "reading" = "returning", firstNew?: string) {
    this.#seen = seen;
    this.#phase = phase;
    this.firstNew = firstNew;
  }

  seenOf(rows: readonly Row[]): Row[] {
    return rows.filter(({ hash }) => this.#seen.has(hash));
  }

  /** How many posts of others the person has not reached. */
  unseenIn(rows: readonly Row[]): number {
    return rows.filter(({ hash, mine }) => !mine && !this.#seen.has(hash)).length;
  }

  /** The chat is on the screen. If the person returns to unread rows, the line moves to the first. */
  show(rows: readonly Row[]): Reading {
    const first = this.#phase === "returning" ? rows.find(({ isUnread }) => isUnread) : undefined;
    return first === undefined ? this : new Reading(this.#seen, "reading", first.key);
  }

  /** The first `count` rows begin above the lower edge of the chat. */
  see(rows: readonly Row[], count: number): Reading {
    const reached = rows.slice(0, count);
    if (reached.every(({ hash }) => this.#seen.has(hash))) return this;
    const seen = new Set([...this.seenOf(rows), ...reached].map(({ hash }) => hash));
    return new Reading(seen, this.#phase, this.firstNew);
  }

  /** The chat has left the screen. */
  hide(): Reading {
    return this.#phase === "returning" ? this : new Reading(this.#seen, "returning", this.firstNew);
  }

  /** The person has sent a post, so nothing above it is new to her. */
  answer(): Reading {
    return new Reading(this.#seen, "reading");
  }
}
