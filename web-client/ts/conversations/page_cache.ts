/**
 * Reading a post from the history verifies its signatures, and a page reads its conversation again at each change. So this cache keeps the
 * posts of the *window*, the range of the history that is loaded, and reads each only once.
 */
import type { Endpoint } from "../endpoint/endpoint.js";
import { HISTORY_PAGE_MAX } from "../endpoint/history/history.js";
import type { Address, HistoryEntry } from "../rules/types.js";
import type { Excerpt, Histories } from "./histories.js";
import { type Move, moved, type Window } from "./rules/window.js";

/** A read from this position returns no post, but the length of the history. */
const PAST_THE_END = 2 ** 32 - 1;

/** A window that has fallen further behind begins again at the last page. */
const PAGES_BEHIND_MAX = 10;

/** The loaded part of a history. */
export interface Page extends Excerpt {
  readonly window: Window;
}

/** Returns the number of a conversation's certified posts. */
export async function lengthOf(endpoint: Endpoint, address: Address): Promise<number> {
  return (await endpoint.history(address, { after: PAST_THE_END })).total;
}

/** Continues `entries` with the later posts of `added`, unless that would leave a gap. */
function joined(entries: readonly HistoryEntry[], added: readonly HistoryEntry[]): readonly HistoryEntry[] {
  const last = entries.at(-1);
  if (last === undefined) return added;
  const next = added.findIndex(({ position }) => position === last.position + 1);
  return next < 0 ? entries : [...entries, ...added.slice(next)];
}

export class PageCache {
  readonly #histories: Histories;
  readonly #address: Address;
  readonly #pageSize: number;
  #page: Page | undefined;

  constructor(histories: Histories, address: Address, pageSize: number) {
    this.#histories = histories;
    this.#address = address;
    this.#pageSize = pageSize;
  }

  /** Moves the window, and returns its posts. The history has at least `listed` posts. Make one call at a time. */
  async read(move: Move, listed: number): Promise<Page> {
    const followed = this.#page?.window.end === Infinity ? this.#page.total : undefined;
    const opensAtEnd = this.#page === undefined && typeof move === "string";
    // One call brings the length and, in the usual case, all posts that are missing.
    const after = followed ?? (opensAtEnd ? Math.max(listed - this.#pageSize, 0) : PAST_THE_END);
    const { entries: added, total } = await this.#histories.latest(this.#address, after, this.#pageSize);
    const isFarBehind = total - (followed ?? total) > PAGES_BEHIND_MAX * this.#pageSize;
    // Only `Endpoint.forget` makes a history shorter.
    const before = isFarBehind || total < (this.#page?.total ?? 0) ? undefined : this.#page;
    const window = moved(before?.window, move, total, this.#pageSize);
    const end = Math.min(window.end, total);
    const cached = joined(before?.entries ?? [], added);
    const kept = cached.filter(({ position }) => position >= window.start && position < end);
    const first = kept[0]?.position ?? end;
    const older = await this.#readRange(window.start, first);
    const newer = await this.#readRange(first + kept.length, end);
    this.#page = { entries: [...older, ...kept, ...newer], total, window };
    return this.#page;
  }

  async #readRange(start: number, end: number): Promise<HistoryEntry[]> {
    const entries: HistoryEntry[] = [];
    for (let after = start; after < end; after += HISTORY_PAGE_MAX) {
      const page = await this.#histories.read(this.#address, after, Math.min(end - after, HISTORY_PAGE_MAX));
      entries.push(...page.entries);
    }
    return entries;
  }
}
