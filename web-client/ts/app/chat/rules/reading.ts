/**
 * A post says which rows its author has seen, and a row that she has not seen must stay unread. So a chat counts a row as seen only when
 * its end has been on the screen, or lies above one that has. This file keeps that count, and places the line "New". Does no I/O.
 */
import type { ConversationSnapshot, Row } from "../../conversations/rules/types.js";

/** How far a person has read one conversation. Each change returns a new value, and otherwise the same one. */
export class Reading {
  /** By each row's key, the hash that it had when the person saw it first. */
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
    return rows.filter(({ key }) => this.#seen.has(key));
  }

  /** A dishonest author can announce one text, and have another certified. */
  isReplaced({ key, hash }: Row): boolean {
    return (this.#seen.get(key) ?? hash) !== hash;
  }

  /** How many posts of others the person has not reached. */
  unseenIn(rows: readonly Row[]): number {
    return rows.filter(({ key, mine }) => !mine && !this.#seen.has(key)).length;
  }

  /** The chat is on the screen. If the person returns to unread rows, the line moves to the first. */
  show(rows: readonly Row[]): Reading {
    const first = this.#phase === "returning" ? rows.find(({ isUnread }) => isUnread) : undefined;
    return first === undefined ? this : new Reading(this.#seen, "reading", first.key);
  }

  /** The first `count` rows end above the lower edge of the screen. */
  see(rows: readonly Row[], count: number): Reading {
    const reached = rows.slice(0, count);
    if (reached.every(({ key }) => this.#seen.has(key))) return this;
    const seen = new Map([...this.seenOf(rows), ...reached].map(({ key, hash }) => [key, this.#seen.get(key) ?? hash]));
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

/** Whether unread posts lie above the loaded rows. Marking those rows as read would mark them too. */
export function hasBuriedPosts({ rows, unread, hasOlder }: ConversationSnapshot): boolean {
  return hasOlder && unread > rows.filter(({ isUnread }) => isUnread).length;
}
