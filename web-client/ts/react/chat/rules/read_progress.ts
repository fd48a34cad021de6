/**
 * A post says which rows had reached its author, and a jump to the end can pass a correction. So an unread row stays
 * *unseen* until some part of it has been on the screen. This file tracks that, decides which rows a new post may name,
 * and places the line "New". Does no I/O.
 */
import type { Row } from "../../../conversations/rules/types.js";

/** Whether any part of the post with this hash is on the screen. */
export interface Sighting {
  readonly hash: string;
  readonly isOnScreen: boolean;
}

/**
 * - `away`: the chat is not on the screen.
 * - `returning`: it is, and has had no unread row since.
 * - `reading`: it has had one, or she has written. The line "New" no longer moves.
 */
type Phase = "away" | "returning" | "reading";

/** How far a person has read one conversation. Each change returns a new value, and otherwise the same one. */
export class ReadProgress {
  /** Whether a post has ever been on the screen, by its hash. A new post has no entry until the browser has drawn it. */
  readonly #wasOnScreen: ReadonlyMap<string, boolean>;
  readonly #phase: Phase;
  readonly #firstNew: string | undefined;

  constructor(wasOnScreen: ReadonlyMap<string, boolean> = new Map(), phase: Phase = "away", firstNew?: string) {
    this.#wasOnScreen = wasOnScreen;
    this.#phase = phase;
    this.#firstNew = firstNew;
  }

  get isAway(): boolean {
    return this.#phase === "away";
  }

  /** The rows that she has written, or has seen in this chat. */
  seenOf(rows: readonly Row[]): Row[] {
    return rows.filter(({ mine, hash }) => mine || this.#hasSeen(hash));
  }

  /** A row that she has read during an earlier visit, or in another tab, is not among these. */
  unseenOf(rows: readonly Row[]): Row[] {
    return rows.filter((row) => this.#isUnseen(row));
  }

  /** The `candidates` that her post may name. They end before the first unseen row, because a named post stands for all above it. */
  shownOf(rows: readonly Row[], candidates = rows): readonly Row[] {
    const unseen = new Set(this.unseenOf(rows).map(({ hash }) => hash));
    const end = candidates.findIndex(({ hash }) => unseen.has(hash));
    return end === -1 ? candidates : candidates.slice(0, end);
  }

  /** The unseen rows above a seen one: the user has jumped past them, or they were filled in above the screen. */
  missedOf(rows: readonly Row[]): Row[] {
    return this.#offScreenOf(rows.slice(0, this.#countReached(rows)));
  }

  /** How many unseen rows lie below all that she has seen. */
  countBelow(rows: readonly Row[]): number {
    return this.#offScreenOf(rows.slice(this.#countReached(rows))).length;
  }

  /** The missed rows that she may mark as read without seeing them. A certified post of hers says already that she had not seen them. */
  dismissibleOf(rows: readonly Row[]): Row[] {
    return this.#offScreenOf(
      rows.slice(0, rows.findLastIndex(({ mine, status }) => mine && status === "certified") + 1),
    );
  }

  /** The key of the row at which the chat must stand when she returns. A row that she has jumped past does not pull her back. */
  opensAt(rows: readonly Row[]): string | undefined {
    if (this.#phase === "reading") return undefined;
    const missed = new Set(this.missedOf(rows));
    return this.unseenOf(rows).find((row) => !missed.has(row))?.key;
  }

  /** The index of the first row that has just arrived at the end. A chat that followed past its start would make her miss that. */
  firstArrivalOf(rows: readonly Row[]): number | undefined {
    const index = rows.findLastIndex(({ isUnread, hash }) => !isUnread || this.#wasOnScreen.has(hash)) + 1;
    return index < rows.length ? index : undefined;
  }

  /** The key of the row below the line "New". */
  firstNewOf(rows: readonly Row[]): string | undefined {
    return this.opensAt(rows) ?? this.#firstNew;
  }

  /** The chat is on the screen, with these rows. */
  see(rows: readonly Row[], sightings: readonly Sighting[]): ReadProgress {
    if (sightings.length === 0) return this.isAway ? this.#inPhase("returning") : this;
    const hashes = new Set(rows.map(({ hash }) => hash));
    const wasOnScreen = new Map([...this.#wasOnScreen].filter(([hash]) => hashes.has(hash)));
    for (const { hash, isOnScreen } of sightings) wasOnScreen.set(hash, isOnScreen || wasOnScreen.get(hash) === true);
    return new ReadProgress(wasOnScreen, "reading", this.firstNewOf(rows));
  }

  /** The chat has left the screen. */
  hide(): ReadProgress {
    return this.#inPhase("away");
  }

  /** Older unread rows are being loaded, so the line must move to those. */
  reopen(): ReadProgress {
    return this.isAway ? this : this.#inPhase("returning");
  }

  /** The person has sent a post, which removes the line. */
  answer(): ReadProgress {
    return new ReadProgress(this.#wasOnScreen, this.isAway ? "away" : "reading");
  }

  #inPhase(phase: Phase): ReadProgress {
    return phase === this.#phase ? this : new ReadProgress(this.#wasOnScreen, phase, this.#firstNew);
  }

  #isUnseen({ isUnread, hash }: Row): boolean {
    return isUnread && !this.#hasSeen(hash);
  }

  #hasSeen(hash: string): boolean {
    return this.#wasOnScreen.get(hash) === true;
  }

  /** Leaves out a row that is not drawn yet. Otherwise a warning would flash for each new post. */
  #offScreenOf(rows: readonly Row[]): Row[] {
    return this.unseenOf(rows).filter(({ hash }) => this.#wasOnScreen.has(hash));
  }

  #countReached(rows: readonly Row[]): number {
    return rows.findLastIndex((row) => !this.#isUnseen(row)) + 1;
  }
}
