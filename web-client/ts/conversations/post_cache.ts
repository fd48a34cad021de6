/**
 * Caches the certified posts that views show, and when each post reached the backend. Reading a post from the store
 * verifies its signatures, whereas the commit that stores or changes a post supplies it for free.
 */
import type { EngineCaller } from "../owner/local_endpoint.js";
import type { ViewEvent } from "../owner/raw_events.js";
import { type CertifiedRecord, readDescriptor, toHistoryEntry } from "../rules/evidence/history_lines.js";
import type { Address, HistoryEntry } from "../rules/types.js";
import { KeyedQueue } from "../rules/util/keyed_queue.js";
import { HISTORY_PAGE_MAX, readEntries } from "../store/history.js";

/** How many unwanted posts a conversation may have in the cache before they are evicted. */
const SPARE_POSTS = 8;

interface CachedConversation {
  readonly entries: Map<number, HistoryEntry>;
  /** The arrival times by hash, or 0 if the store has none. A time is stored with its post, so it never changes. */
  readonly arrivals: Map<string, number>;
}

function parseEntry(lines: string, position: number): HistoryEntry {
  const [descriptor = "", record = ""] = lines.split("\n");
  return toHistoryEntry(JSON.parse(record) as CertifiedRecord, position, readDescriptor(descriptor).members);
}

export class PostCache {
  readonly #engine: EngineCaller;
  readonly #conversations = new Map<Address, CachedConversation>();
  /** Serialises each conversation's reads, so that a post that two views need is verified once. */
  readonly #reads = new KeyedQueue<Address>();

  constructor(engine: EngineCaller) {
    this.#engine = engine;
  }

  apply(event: ViewEvent): void {
    const { entries, arrivals } = this.#cacheOf(event.address);
    if (event.stored === "arrival" && !arrivals.has(event.hash)) arrivals.set(event.hash, event.at);
    if (event.stored !== "record") return;
    if (event.entry === undefined) entries.delete(event.position);
    else entries.set(event.position, parseEntry(event.entry, event.position));
  }

  /** Returns the posts from `start` to `end` (exclusive), or fewer if the conversation has just been forgotten. */
  async read(address: Address, start: number, end: number): Promise<HistoryEntry[]> {
    const { entries } = this.#cacheOf(address);
    const found: HistoryEntry[] = [];
    for (let position = start; position < end; position = start + found.length) {
      const cached = entries.get(position);
      const run = cached ? [cached] : await this.#reads.run(address, () => this.#readRun(address, position, end));
      if (run.length === 0) break;
      found.push(...run);
    }
    return found;
  }

  /** Returns a function that looks up the arrival time of any of these posts. */
  async readArrivals(address: Address, hashes: readonly string[]): Promise<(hash: string) => number | undefined> {
    const { arrivals } = this.#cacheOf(address);
    const missing = hashes.filter((hash) => !arrivals.has(hash));
    const times = missing.length > 0 ? await this.#engine.call("arrivals", [address, missing]) : [];
    for (const [index, hash] of missing.entries()) arrivals.set(hash, times[index] ?? 0);
    return (hash) => arrivals.get(hash) || undefined;
  }

  /** Evicts a conversation's posts, except those in `wanted` ranges, and those whose hashes `uncertified` returns. */
  trim(
    address: Address,
    wanted: readonly (readonly [start: number, end: number])[],
    uncertified: () => string[],
  ): void {
    const { entries, arrivals } = this.#cacheOf(address);
    if (Math.max(entries.size, arrivals.size) <= wanted.reduce((sum, [start, end]) => sum + end - start, SPARE_POSTS))
      return;
    const kept = [...entries].filter(([position]) =>
      wanted.some(([start, end]) => position >= start && position < end),
    );
    const hashes = new Set([...kept.map(([, { hash }]) => hash), ...uncertified()]);
    // Replace the maps instead of changing them, because a read in progress still relies on what they contain.
    this.#conversations.set(address, {
      entries: new Map(kept),
      arrivals: new Map([...arrivals].filter(([hash]) => hashes.has(hash))),
    });
  }

  /** Adopts the posts of a conversation that `other` has cached before the position `end`. */
  copy(other: PostCache, address: Address, end: number): void {
    const cached = other.#conversations.get(address);
    if (cached === undefined) return;
    const entries = new Map([...cached.entries].filter(([position]) => position < end));
    this.#conversations.set(address, { entries, arrivals: new Map(cached.arrivals) });
  }

  has(address: Address): boolean {
    return this.#conversations.has(address);
  }

  delete(address: Address): void {
    this.#conversations.delete(address);
  }

  #cacheOf(address: Address): CachedConversation {
    const cache = this.#conversations.get(address) ?? { entries: new Map(), arrivals: new Map() };
    this.#conversations.set(address, cache);
    return cache;
  }

  /** Returns at least one post from `start`, reading the store up to the next cached post if it has to. */
  async #readRun(address: Address, start: number, end: number): Promise<readonly HistoryEntry[]> {
    const { entries } = this.#cacheOf(address);
    const cached = entries.get(start);
    if (cached !== undefined) return [cached];
    let limit = 1;
    while (start + limit < end && limit < HISTORY_PAGE_MAX && !entries.has(start + limit)) limit += 1;
    // A commit during the read may have supplied a newer version of a post.
    return (await readEntries(this.#engine, address, start, limit)).map((entry) => {
      if (!entries.has(entry.position)) entries.set(entry.position, entry);
      return entries.get(entry.position) ?? entry;
    });
  }
}
