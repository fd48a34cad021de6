/**
 * The check of a large store takes seconds, and a page shows its certified posts meanwhile. Much is unknown until that check has ended, and
 * nothing can be written. Views and lists need not know that: they read from a `Source`, and this file has one for each of the two phases.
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

/** For how many conversations the answer of `end` is kept. */
const ENDS_MAX = 32;

/** Consecutive posts of a history, and its length. */
export type Excerpt = Pick<HistoryPage, "entries" | "total">;

/** What views and lists need of the store. Whatever was read from one source must be read again from the next. */
export interface Source {
  listing(): Promise<Listing>;
  /** Reads the listing again. It never rejects. */
  refresh(): Promise<void>;
  /** Whether this source can show a conversation. The complete one can show all. */
  canShow(address: Address): Promise<boolean>;
  history(address: Address, after: number, limit: number): Promise<Excerpt>;
  /** Like `history`, but a view and its line may share the read. The length is current, and the posts may be those that the other wanted. */
  end(address: Address, after: number, limit: number): Promise<Excerpt>;
  /** See `Unread.marksOf`. */
  marksOf(address: Address, hasPending: boolean): Promise<ReadMarks<Unacknowledged>>;
  /** The stored entries of a conversation's `Recollection`; `undefined` if this source cannot read them. */
  recollectionOf(address: Address): Promise<readonly RecollectionEntry[] | undefined>;
  /** See `People.check`. */
  check(address: Address, posts: readonly ShownPost[]): Promise<ReadonlyMap<ShownPost, DeviceCheck>>;
  /** Updates a conversation's position in the list. Resolves with `undefined` if nothing was stored. */
  storePosition(address: Address, change: (stored: Latest | undefined) => Latest): Promise<Latest | undefined>;
}

export interface Sources {
  /** The source that answers now. */
  current(): Source;
  /** Waits for the source of the open endpoint. Rejects if the opening has failed. */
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
    // The endpoint keeps only so many cursors for further pages. An unreleased one would push out one of the app's own.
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

/** It knows no stranger, no block and no unread post. It cannot judge a post, so it shows only conversations whose devices all count. */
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
