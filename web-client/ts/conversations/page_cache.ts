/**
 * Caches the posts in the *window*, the loaded range of a history. Reading a post from the store verifies its
 * signatures, and a page reloads its conversation on every change. Events supply new posts and late signatures, and the
 * store is read if their positions reveal a gap.
 */
import type { Endpoint } from "../endpoint/endpoint.js";
import { HISTORY_PAGE_MAX } from "../endpoint/history/history.js";
import type { Address, HistoryEntry } from "../rules/types.js";
import { memoized } from "../rules/util/memoized.js";
import { agentsInAddress } from "./rules/address.js";
import { signersNeeded } from "./rules/membership.js";
import { type WindowMove, moveWindow, type HistoryWindow } from "./rules/history_window.js";
import type { HistorySlice, ViewDataSource } from "./view_data_source.js";

/** A position beyond the end of any history. Reading from it returns the history's length without any posts. */
const PAST_THE_END = 2 ** 32 - 1;

/**
 * How many pages of new posts the loaded range may be missing before the cache stops catching up and jumps to the last
 * page.
 */
const PAGES_BEHIND_MAX = 10;

/** How many of a history's latest posts can still gain signatures. Matches the engine's `RETAINED_ACTIONS_MAX`. */
const UNSETTLED_POSTS = 4;

/**
 * The minimum and maximum batch size for reading the posts that precede the loaded range. Within these bounds, each
 * batch doubles the number of such posts.
 */
const EARLIER_STEP = { min: 8, max: 64 };

/**
 * The total content length, in characters, at which no more posts before the window are read. Once parsed, nested data
 * takes twenty times as much memory as its text.
 */
const EARLIER_LENGTH_MAX = 1_500_000;

/** The loaded part of a history. */
export interface CachedHistoryPage extends HistorySlice {
  readonly window: HistoryWindow;
}

/** Returns the number of certified posts in a conversation. */
export async function readHistoryLength(endpoint: Endpoint, address: Address): Promise<number> {
  return (await endpoint.history(address, { after: PAST_THE_END })).total;
}

/** Appends the posts in `added` that follow `entries`, unless that would leave a gap. */
function appendContiguous(entries: readonly HistoryEntry[], added: readonly HistoryEntry[]): readonly HistoryEntry[] {
  const last = entries.at(-1);
  if (last === undefined) return added;
  const next = added.findIndex(({ position }) => position === last.position + 1);
  return next < 0 ? entries : [...entries, ...added.slice(next)];
}

/**
 * Returns a copy of `before` with `updates` applied: new posts are appended, and posts that have gained a signature are
 * replaced. Returns `undefined` if the updates skip a position, which means that a post was missed.
 */
function applyUpdates(before: HistorySlice, updates: Iterable<HistoryEntry>): HistorySlice | undefined {
  const entries = before.entries.slice();
  let { total } = before;
  for (const entry of updates) {
    if (entry.position > total) return undefined;
    total = Math.max(total, entry.position + 1);
    const index = entry.position - (entries[0] ?? entry).position;
    if (index >= 0 && index <= entries.length) entries[index] = entry;
  }
  return { entries, total };
}

const contentLengthOf = /* @__PURE__ */ memoized(({ content }: HistoryEntry) => JSON.stringify(content).length);

export class PageCache {
  readonly #address: Address;
  readonly #pageSize: number;
  readonly #earlierMax: number;
  #page: CachedHistoryPage | undefined;
  /** The posts immediately before the window, and how many were requested. */
  #earlier: { readonly entries: readonly HistoryEntry[]; readonly asked: number } = { entries: [], asked: 0 };
  /**
   * The posts received through events since the last read started, keyed by position, or `undefined` if some may have
   * been missed.
   */
  #updates: Map<number, HistoryEntry> | undefined;

  constructor(address: Address, pageSize: number, earlierMax = 0) {
    this.#address = address;
    this.#pageSize = pageSize;
    this.#earlierMax = earlierMax;
  }

  /** The posts immediately before the window that `readEarlier` has loaded so far. */
  get earlierPosts(): readonly HistoryEntry[] {
    return this.#earlier.entries;
  }

  get canReadEarlier(): boolean {
    const { entries, asked } = this.#earlier;
    if (asked >= Math.min(this.#earlierMax, this.#page?.window.start ?? 0)) return false;
    return entries.reduce((sum, entry) => sum + contentLengthOf(entry), 0) < EARLIER_LENGTH_MAX;
  }

  /** Loads another batch of the posts that precede the window. */
  async readEarlier(source: ViewDataSource): Promise<void> {
    const start = this.#page?.window.start ?? 0;
    const before = this.#earlier;
    const step = Math.min(Math.max(before.asked, EARLIER_STEP.min), EARLIER_STEP.max);
    const asked = Math.min(before.asked + step, this.#earlierMax, start);
    const added = await this.#readRange(source, start - asked, start - before.asked);
    this.#earlier = { entries: [...added, ...before.entries], asked };
  }

  /** Queues a new or changed post to be applied on the next read. */
  update(entry: HistoryEntry): void {
    this.#updates?.set(entry.position, entry);
    if ((this.#updates?.size ?? 0) > this.#pageSize + UNSETTLED_POSTS) this.invalidate();
  }

  /** Forces the next read to fetch the end of the history from the store. */
  invalidate(): void {
    this.#updates = undefined;
  }

  /**
   * Moves the window, and returns its posts. `listed` is a lower bound on the history's length. Calls must not overlap.
   */
  async read(source: ViewDataSource, move: WindowMove, listed: number): Promise<CachedHistoryPage> {
    const known = this.#page && this.#updates && applyUpdates(this.#page, this.#updates.values());
    this.#updates = new Map();
    try {
      const page = await this.#moveWindow(source, move, known ?? (await this.#readTail(source, move, listed)));
      if (page.window.start !== this.#page?.window.start) this.#trimEarlierPosts(page.window.start);
      this.#page = page;
      return page;
    } catch (thrown) {
      this.invalidate();
      throw thrown;
    }
  }

  /**
   * Keeps the loaded earlier posts that still precede the window when it moves back to `start`. Otherwise, one reply to
   * a very old post would cause them all to be reread for each older page.
   */
  #trimEarlierPosts(start: number): void {
    const hasMovedUp = start < (this.#page?.window.start ?? 0);
    const entries = hasMovedUp ? this.#earlier.entries.filter(({ position }) => position < start) : [];
    this.#earlier = { entries, asked: entries.length };
  }

  /** Fetches the history's length and, usually, all the posts missing from the window, in a single call. */
  async #readTail(source: ViewDataSource, move: WindowMove, listed: number): Promise<HistorySlice> {
    const page = this.#page;
    const readAfter = (after: number) => source.historyTail(this.#address, after, this.#pageSize);
    if (page === undefined)
      return readAfter(typeof move === "string" ? Math.max(listed - this.#pageSize, 0) : PAST_THE_END);
    // If every member must sign, no signature can arrive late.
    const members = agentsInAddress(this.#address).length;
    const unsettled = signersNeeded(members, false) < members ? UNSETTLED_POSTS : 0;
    const settled = page.entries.filter(({ position }) => position < page.total - unsettled);
    const added = await readAfter(page.window.end === Infinity ? page.window.start + settled.length : PAST_THE_END);
    const isFarBehind = page.window.end === Infinity && added.total - page.total > PAGES_BEHIND_MAX * this.#pageSize;
    // Only `Endpoint.forget` makes a history shorter.
    if (!isFarBehind && added.total >= page.total)
      return { ...added, entries: appendContiguous(settled, added.entries) };
    this.#page = undefined;
    return added;
  }

  /** Moves the window, and reads any of its posts that are not already in `entries`. */
  async #moveWindow(
    source: ViewDataSource,
    move: WindowMove,
    { entries, total }: HistorySlice,
  ): Promise<CachedHistoryPage> {
    const window = moveWindow(this.#page?.window, move, total, this.#pageSize);
    const end = Math.min(window.end, total);
    const indexOf = (position: number): number => Math.max(position - (entries[0]?.position ?? 0), 0);
    const kept = entries.slice(indexOf(window.start), indexOf(end));
    const first = kept[0]?.position ?? end;
    const older = await this.#readRange(source, window.start, first);
    const newer = await this.#readRange(source, first + kept.length, end);
    return { entries: older.concat(kept, newer), total, window };
  }

  async #readRange(source: ViewDataSource, start: number, end: number): Promise<HistoryEntry[]> {
    const entries: HistoryEntry[] = [];
    for (let after = start; after < end; after += HISTORY_PAGE_MAX) {
      const page = await source.history(this.#address, after, Math.min(end - after, HISTORY_PAGE_MAX));
      entries.push(...page.entries);
    }
    return entries;
  }
}
