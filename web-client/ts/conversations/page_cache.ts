/**
 * Reading a post from the history verifies its signatures, and a page reads its conversation again at each change. So this cache keeps the
 * posts of the *window*, the range of the history that is loaded. Events bring it the new posts and late signatures. If their positions
 * show a gap, it reads the store.
 */
import type { Endpoint } from "../endpoint/endpoint.js";
import { HISTORY_PAGE_MAX } from "../endpoint/history/history.js";
import type { Address, HistoryEntry } from "../rules/types.js";
import { memoized } from "../rules/util/memoized.js";
import { agentsIn } from "./rules/address.js";
import { signersNeeded } from "./rules/membership.js";
import { type Move, moved, type Window } from "./rules/window.js";
import type { Excerpt, Source } from "./source.js";

/** A read from this position returns no post, but the length of the history. */
const PAST_THE_END = 2 ** 32 - 1;

/** A window that has fallen further behind begins again at the last page. */
const PAGES_BEHIND_MAX = 10;

/** So many of a history's last posts still take signatures: the engine's `RETAINED_ACTIONS_MAX`. */
const UNSETTLED_POSTS = 4;

/** Each read above a window doubles what is there, within these limits. */
const EARLIER_STEP = { min: 8, max: 64 };

/** No further read follows once those posts have this many characters. Parsed, nested data takes twenty times the memory of its text. */
const EARLIER_LENGTH_MAX = 1_500_000;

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

/** Appends new posts, and replaces those that have got a signature. Returns `undefined` if a post is missing. */
function updated(before: Excerpt, updates: Iterable<HistoryEntry>): Excerpt | undefined {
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
  #page: Page | undefined;
  /** The posts right above the window, and how many were asked for. */
  #earlier: { readonly entries: readonly HistoryEntry[]; readonly asked: number } = { entries: [], asked: 0 };
  /** The posts that events have brought since the last read began, by their positions; `undefined` if some may be missing. */
  #updates: Map<number, HistoryEntry> | undefined;

  constructor(address: Address, pageSize: number, earlierMax = 0) {
    this.#address = address;
    this.#pageSize = pageSize;
    this.#earlierMax = earlierMax;
  }

  /** The posts right above the window, as far as `readEarlier` has read them. */
  get earlier(): readonly HistoryEntry[] {
    return this.#earlier.entries;
  }

  get canReadEarlier(): boolean {
    const { entries, asked } = this.#earlier;
    if (asked >= Math.min(this.#earlierMax, this.#page?.window.start ?? 0)) return false;
    return entries.reduce((sum, entry) => sum + contentLengthOf(entry), 0) < EARLIER_LENGTH_MAX;
  }

  /** Reads more of the posts above the window. */
  async readEarlier(source: Source): Promise<void> {
    const start = this.#page?.window.start ?? 0;
    const before = this.#earlier;
    const step = Math.min(Math.max(before.asked, EARLIER_STEP.min), EARLIER_STEP.max);
    const asked = Math.min(before.asked + step, this.#earlierMax, start);
    const added = await this.#readRange(source, start - asked, start - before.asked);
    this.#earlier = { entries: [...added, ...before.entries], asked };
  }

  /** Takes a new or changed post for the next read. */
  update(entry: HistoryEntry): void {
    this.#updates?.set(entry.position, entry);
    if ((this.#updates?.size ?? 0) > this.#pageSize + UNSETTLED_POSTS) this.invalidate();
  }

  /** The next read asks the store how the history ends. */
  invalidate(): void {
    this.#updates = undefined;
  }

  /** Moves the window, and returns its posts. The history has at least `listed` posts. Make one call at a time. */
  async read(source: Source, move: Move, listed: number): Promise<Page> {
    const known = this.#page && this.#updates && updated(this.#page, this.#updates.values());
    this.#updates = new Map();
    try {
      const page = await this.#move(source, move, known ?? (await this.#readEnd(source, move, listed)));
      if (page.window.start !== this.#page?.window.start) this.#keepEarlierAbove(page.window.start);
      this.#page = page;
      return page;
    } catch (thrown) {
      this.invalidate();
      throw thrown;
    }
  }

  /** Otherwise one reply to a very old post would make each older page read all of them again. */
  #keepEarlierAbove(start: number): void {
    const hasMovedUp = start < (this.#page?.window.start ?? 0);
    const entries = hasMovedUp ? this.#earlier.entries.filter(({ position }) => position < start) : [];
    this.#earlier = { entries, asked: entries.length };
  }

  /** One call brings the history's length and, in the usual case, all posts that the window lacks. */
  async #readEnd(source: Source, move: Move, listed: number): Promise<Excerpt> {
    const page = this.#page;
    const readAfter = (after: number) => source.end(this.#address, after, this.#pageSize);
    if (page === undefined)
      return readAfter(typeof move === "string" ? Math.max(listed - this.#pageSize, 0) : PAST_THE_END);
    // Where every member must sign, no signature comes late.
    const members = agentsIn(this.#address).length;
    const unsettled = signersNeeded(members, false) < members ? UNSETTLED_POSTS : 0;
    const settled = page.entries.filter(({ position }) => position < page.total - unsettled);
    const added = await readAfter(page.window.end === Infinity ? page.window.start + settled.length : PAST_THE_END);
    const isFarBehind = page.window.end === Infinity && added.total - page.total > PAGES_BEHIND_MAX * this.#pageSize;
    // Only `Endpoint.forget` makes a history shorter.
    if (!isFarBehind && added.total >= page.total) return { ...added, entries: joined(settled, added.entries) };
    this.#page = undefined;
    return added;
  }

  /** Reads those posts of the new window that are not among the `entries`. */
  async #move(source: Source, move: Move, { entries, total }: Excerpt): Promise<Page> {
    const window = moved(this.#page?.window, move, total, this.#pageSize);
    const end = Math.min(window.end, total);
    const indexOf = (position: number): number => Math.max(position - (entries[0]?.position ?? 0), 0);
    const kept = entries.slice(indexOf(window.start), indexOf(end));
    const first = kept[0]?.position ?? end;
    const older = await this.#readRange(source, window.start, first);
    const newer = await this.#readRange(source, first + kept.length, end);
    return { entries: older.concat(kept, newer), total, window };
  }

  async #readRange(source: Source, start: number, end: number): Promise<HistoryEntry[]> {
    const entries: HistoryEntry[] = [];
    for (let after = start; after < end; after += HISTORY_PAGE_MAX) {
      const page = await source.history(this.#address, after, Math.min(end - after, HISTORY_PAGE_MAX));
      entries.push(...page.entries);
    }
    return entries;
  }
}
