/**
 * Tracks which rows the user has seen, decides which rows a new post may list as seen, and places the "New" divider. A
 * post records which rows had reached its author, and jumping to the end can skip a correction, so an unread row stays
 * *unseen* until some part of it has been on screen. Does no I/O.
 */
import type { Row } from "../../../conversations/rules/types.js";

/** A report of whether any part of the post with this hash is on screen. */
export interface PostVisibility {
  readonly hash: string;
  readonly isOnScreen: boolean;
}

/**
 * The stage of the user's visit to a chat.
 *
 * - `away`: the chat is not on screen.
 * - `returning`: the chat is back on screen, but has not contained an unread row since it came back.
 * - `reading`: the chat has contained an unread row during this visit, or the user has posted. The "New" divider no
 *   longer moves.
 */
type ChatVisitPhase = "away" | "returning" | "reading";

/**
 * Returns the number of rows up to and including the user's last certified post, or 0 if there is none. The user may
 * mark the posts above it as read without seeing them, because it already records that they were not seen.
 */
export const dismissibleCount = (rows: readonly Row[]): number =>
  rows.findLastIndex(({ mine, status }) => mine && status === "certified") + 1;

/**
 * Returns the rows from the first unread one onwards. The earlier rows affect no question about unseen rows, so a long
 * chat need not search them for each question.
 */
export function fromFirstUnread(rows: readonly Row[]): readonly Row[] {
  const first = rows.findIndex(({ isUnread }) => isUnread);
  return first === -1 ? [] : rows.slice(first);
}

/**
 * How far the user has read in one conversation. It is immutable: an update returns a new instance, or the same one if
 * nothing changed.
 */
export class ReadProgress {
  /**
   * Whether each post has ever been on screen, keyed by hash. A new post has no entry until the browser has rendered
   * it.
   */
  readonly #wasOnScreen: ReadonlyMap<string, boolean>;
  readonly #phase: ChatVisitPhase;
  readonly #firstNew: string | undefined;

  constructor(
    wasOnScreen: ReadonlyMap<string, boolean> = new Map(),
    phase: ChatVisitPhase = "away",
    firstNew?: string,
  ) {
    this.#wasOnScreen = wasOnScreen;
    this.#phase = phase;
    this.#firstNew = firstNew;
  }

  get #isUserAway(): boolean {
    return this.#phase === "away";
  }

  /** Returns the rows that the user has written, or has seen in this chat. */
  seenRows(rows: readonly Row[]): Row[] {
    return rows.filter(({ mine, hash }) => mine || this.#hasSeen(hash));
  }

  /**
   * Returns the unread rows that have not been on screen. This excludes rows read during an earlier visit or in another
   * tab.
   */
  unseenRows(rows: readonly Row[]): Row[] {
    return rows.filter((row) => this.#isUnseen(row));
  }

  /**
   * Returns the `candidates` that a new post may list as seen. The list stops before the first unseen row, because
   * listing a post implies having seen all posts above it.
   */
  rowsToReportSeen(rows: readonly Row[], candidates = rows): readonly Row[] {
    const unseen = new Set(this.unseenRows(rows).map(({ hash }) => hash));
    const end = candidates.findIndex(({ hash }) => unseen.has(hash));
    return end === -1 ? candidates : candidates.slice(0, end);
  }

  /**
   * Returns the unseen rows above a seen one. Either the user jumped past them, or they were inserted above the
   * viewport.
   */
  skippedRows(rows: readonly Row[]): Row[] {
    return this.#offScreenRows(rows.slice(0, this.#countThroughLastSeen(rows)));
  }

  /** Returns the number of unseen rows below the last row that the user has seen. */
  countUnseenBelow(rows: readonly Row[]): number {
    return this.#offScreenRows(rows.slice(this.#countThroughLastSeen(rows))).length;
  }

  /** Returns the loaded rows that the user may mark as read without seeing them. See `dismissibleCount`. */
  dismissibleRows(rows: readonly Row[]): Row[] {
    return this.#offScreenRows(rows.slice(0, dismissibleCount(rows)));
  }

  /**
   * Returns the key of the row to scroll to when the user returns to the chat, if any. Rows that the user has already
   * jumped past are ignored.
   */
  initialScrollKey(rows: readonly Row[]): string | undefined {
    if (this.#phase === "reading") return undefined;
    const missed = new Set(this.skippedRows(rows));
    return this.unseenRows(rows).find((row) => !missed.has(row))?.key;
  }

  /**
   * Returns the key of the first of the rows that have just arrived at the end, if any. Auto-scrolling past the start
   * of that row would make the user miss it.
   */
  firstJustArrivedKey(rows: readonly Row[]): string | undefined {
    const index = rows.findLastIndex(({ isUnread, hash }) => !isUnread || this.#wasOnScreen.has(hash)) + 1;
    return rows[index]?.key;
  }

  /** Returns the key of the row directly below the "New" divider, if any. */
  firstNewRowKey(rows: readonly Row[]): string | undefined {
    return this.initialScrollKey(rows) ?? this.#firstNew;
  }

  /**
   * Records that the chat is on screen with these `rows`, and which of them are visible according to `visibilities`.
   */
  recordVisibility(rows: readonly Row[], visibilities: readonly PostVisibility[]): ReadProgress {
    if (visibilities.length === 0) return this.#isUserAway ? this.#withPhase("returning") : this;
    const wasOnScreen = new Map<string, boolean>();
    for (const { hash } of rows) {
      const was = this.#wasOnScreen.get(hash);
      if (was !== undefined) wasOnScreen.set(hash, was);
    }
    for (const { hash, isOnScreen } of visibilities)
      wasOnScreen.set(hash, isOnScreen || wasOnScreen.get(hash) === true);
    return new ReadProgress(wasOnScreen, "reading", this.firstNewRowKey(rows));
  }

  /** Records that the chat is no longer on screen. */
  markHidden(): ReadProgress {
    return this.#withPhase("away");
  }

  /** Lets the "New" divider move again, so that it can move up to older unread rows that are being loaded. */
  unpinNewDivider(): ReadProgress {
    return this.#isUserAway ? this : this.#withPhase("returning");
  }

  /** Records that the user has sent a post, which removes the "New" divider. */
  recordPostSent(): ReadProgress {
    return new ReadProgress(this.#wasOnScreen, this.#isUserAway ? "away" : "reading");
  }

  #withPhase(phase: ChatVisitPhase): ReadProgress {
    return phase === this.#phase ? this : new ReadProgress(this.#wasOnScreen, phase, this.#firstNew);
  }

  #isUnseen({ isUnread, hash }: Row): boolean {
    return isUnread && !this.#hasSeen(hash);
  }

  #hasSeen(hash: string): boolean {
    return this.#wasOnScreen.get(hash) === true;
  }

  /**
   * Returns the unseen rows that the browser has reported as off screen. Rows that are not rendered yet are excluded,
   * or a warning would flash for each new post.
   */
  #offScreenRows(rows: readonly Row[]): Row[] {
    return this.unseenRows(rows).filter(({ hash }) => this.#wasOnScreen.has(hash));
  }

  #countThroughLastSeen(rows: readonly Row[]): number {
    return rows.findLastIndex((row) => !this.#isUnseen(row)) + 1;
  }
}
