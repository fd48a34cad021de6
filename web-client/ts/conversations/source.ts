/**
 * Hides from views and lists whether the store is still being checked. Checking a large store takes seconds, during
 * which a page already shows its certified posts, although much is still unknown and nothing can be written. Views and
 * lists read through a `Source`, and this file implements one for each of the two phases.
 */
import type { Endpoint } from "../endpoint/endpoint.js";
import type { HistoryPage } from "../endpoint/history/history.js";
import type { EarlyStore } from "../endpoint/opening/early_client.js";
import type { Address } from "../rules/types.js";
import { PromiseCache } from "../rules/util/promise_cache.js";
import { LATEST, RECOLLECTION } from "../rules/conversation_keys.js";
import type { DeviceCheck } from "../users/rules/judgement.js";
import type { ValueCache } from "../users/value_cache.js";
import type { Catalog, Listing } from "./catalog.js";
import type { Changes } from "./changes.js";
import type { People } from "./people.js";
import type { Latest } from "./rules/list.js";
import type { RecollectionEntry } from "./rules/recollection.js";
import type { ShownPost } from "./rules/rows.js";
import type { ReadMarks } from "./rules/unread.js";
import { valueKey } from "./rules/value_key.js";
import type { Unacknowledged, Unread } from "./unread.js";

/** The maximum number of conversations for which the result of `Source.end` is cached. */
const ENDS_MAX = 32;

/** A run of consecutive posts from a history, together with the history's total length. */
export type Excerpt = Pick<HistoryPage, "entries" | "total">;

/**
 * The interface through which views and lists access the store. When the current source changes, everything that was
 * read from the previous source must be read again.
 */
export interface Source {
  listing(): Promise<Listing>;
  /** Reloads the listing of conversations. Never rejects. */
  refresh(): Promise<void>;
  /**
   * Resolves with whether this source can show the conversation. Always `true` once the store has passed its start-up
   * verification.
   */
  canShow(address: Address): Promise<boolean>;
  history(address: Address, after: number, limit: number): Promise<Excerpt>;
  /**
   * Reads the end of a history, like `history`, but lets a view and its entry in the conversation list share one cached
   * read. `total` is always current, but the entries may be the range that the other caller requested.
   */
  end(address: Address, after: number, limit: number): Promise<Excerpt>;
  /** Returns a conversation's read state. See `Unread.marksOf`. */
  marksOf(address: Address, hasPending: boolean): Promise<ReadMarks<Unacknowledged>>;
  /**
   * Returns the stored entries of a conversation's `Recollection` (its record of the uncertified posts that the user
   * was shown), or `undefined` if this source cannot read them.
   */
  recollectionOf(address: Address): Promise<readonly RecollectionEntry[] | undefined>;
  /**
   * Returns the device status of each post whose author's device is retired, suspended or not yet accepted. See
   * `People.check`.
   */
  check(address: Address, posts: readonly ShownPost[]): Promise<ReadonlyMap<ShownPost, DeviceCheck>>;
  /** Updates a conversation's position in the list. Resolves with `undefined` if nothing was stored. */
  storePosition(address: Address, change: (stored: Latest | undefined) => Latest): Promise<Latest | undefined>;
}

export interface Sources {
  /** Returns the source to read from now, which depends on whether the store's start-up verification has finished. */
  current(): Source;
  /** Waits for the endpoint to open, and resolves with the complete source. Rejects if opening fails. */
  complete(): Promise<Source>;
}

interface Parts {
  readonly endpoint: Endpoint;
  readonly changes: Changes;
  readonly catalog: Catalog;
  readonly people: People;
  readonly unread: Unread;
  readonly values: ValueCache;
}

export function sourcesOf(parts: Parts): Sources {
  const { endpoint, people } = parts;
  const { early } = endpoint;
  const complete = completeSource(parts);
  const partial = early ? earlySource(early, people, complete) : complete;
  return {
    current: () => (early?.phase === "checking" ? partial : complete),
    complete: () => endpoint.opened.then(() => complete),
  };
}

function completeSource({ endpoint, changes, catalog, people, unread, values }: Parts): Source {
  const ends = new PromiseCache<Address, Excerpt>(ENDS_MAX);
  changes.watch((affected, change) => change && ends.invalidate(affected));
  const history: Source["history"] = async (address, after, limit) => {
    const page = await endpoint.history(address, { after, limit });
    // Release the paging cursor. The endpoint keeps a limited number of them, so a leaked cursor would evict one of the
    // app's.
    if (page.next !== undefined) endpoint.releaseHistory(page.next);
    return page;
  };
  return {
    listing: () => catalog.get(),
    refresh: () => catalog.refresh(),
    canShow: async () => true,
    history,
    end: (address, after, limit) => ends.get(address, () => history(address, after, limit)),
    marksOf: (address, hasPending) => unread.marksOf(address, hasPending),
    recollectionOf: async (address) => (await values.get<RecollectionEntry[]>(valueKey(RECOLLECTION, address))) ?? [],
    check: (address, posts) => people.check(address, posts),
    storePosition: (address, change) => endpoint.values.update(valueKey(LATEST, address), change),
  };
}

/**
 * Creates the source that is used while the store is being checked. It reports no strangers, blocks or unread posts. It
 * cannot check a post's device either, so it shows only conversations in which every device is stored as `ok`.
 */
function earlySource(early: EarlyStore, people: People, complete: Source): Source {
  const listing: Listing = { posts: early.posts, invitations: new Map(), fromStrangers: new Set(), blocked: [] };
  const history: Source["history"] = async (address, after, limit) =>
    (await early.history(address, { after, limit })) ?? complete.history(address, after, limit);
  return {
    listing: async () => listing,
    refresh: async () => undefined,
    canShow: async (address) => early.posts.has(address) && people.areStoredAsOk(address),
    history,
    end: history,
    marksOf: async () => ({ deliveries: [], seen: new Set() }),
    recollectionOf: async () => undefined,
    check: async () => new Map(),
    storePosition: async () => undefined,
  };
}
