/**
 * Reading a post from the history verifies its signatures, and a page reads its conversation again at each change. So this cache keeps the
 * posts of the *window*, the range of the history that is loaded, and reads each only once.
 */
import { type Endpoint, HISTORY_PAGE_MAX } from "../../endpoint/index.js";
import type { Address, HistoryEntry } from "../../rules/types.js";
import { type Move, moved, type Window } from "./rules/window.js";

/** A read from this position returns no post, but the length of the history. */
const PAST_THE_END = 2 ** 32 - 1;

/** A window that has fallen further behind begins again at the last page. */
const PAGES_BEHIND_MAX = 10;

/** The loaded part of a history. */
export interface Page {
  /** Consecutive posts. */
  readonly entries: readonly HistoryEntry[];
  /** The length of the history. */
  readonly total: number;
  readonly window: Window;
}

/** Returns the number of a conversation's certified posts. */
export async function lengthOf(endpoint: Endpoint, address: Address): Promise<number> {
  return (await endpoint.history(address, { after: PAST_THE_END })).total;
}

export class PageCache {
  readonly #endpoint: Endpoint;
  readonly #address: Address;
  readonly #pageSize: number;
  #page: Page | undefined;

  constructor(endpoint: Endpoint, address: Address, pageSize: number) {
    this.#endpoint = endpoint;
    this.#address = address;
    this.#pageSize = pageSize;
  }

  /** Moves the window, and returns its posts. Make one call at a time. */
  async read(move: Move): Promise<Page> {
    const followed = this.#page?.window.end === Infinity ? this.#page.total : undefined;
    // One call brings the length and, in the usual case, the one new post.
    const { entries: added, total } = await this.#readPage(followed ?? PAST_THE_END, this.#pageSize);
    const isFarBehind = total - (followed ?? total) > PAGES_BEHIND_MAX * this.#pageSize;
    // Only `Endpoint.forget` makes a history shorter.
    const before = isFarBehind || total < (this.#page?.total ?? 0) ? undefined : this.#page;
    const window = moved(before?.window, move, total, this.#pageSize);
    const end = Math.min(window.end, total);
    const cached = [...(before?.entries ?? []), ...added];
    const kept = cached.filter(({ position }) => position >= window.start && position < end);
    const first = kept[0]?.position ?? end;
    const older = await this.#readRange(window.start, first);
    const newer = await this.#readRange(first + kept.length, end);
    this.#page = { entries: [...older, ...kept, ...newer], total, window };
    return this.#page;
  }

  async #readRange(start: number, end: number): Promise<HistoryEntry[]> {
    const entries: HistoryEntry[] = [];
    for (let after = start; after < end; after += HISTORY_PAGE_MAX)
      entries.push(...(await this.#readPage(after, Math.min(end - after, HISTORY_PAGE_MAX))).entries);
    return entries;
  }

  async #readPage(after: number, limit: number) {
    const page = await this.#endpoint.history(this.#address, { after, limit });
    // The endpoint keeps only so many cursors for further pages. An unreleased one would push out one of the app's own.
    if (page.next !== undefined) this.#endpoint.releaseHistory(page.next);
    return page;
  }
}
