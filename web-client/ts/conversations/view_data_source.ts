/**
 * Hides from views and lists whether the store is still being checked. Checking a large store takes seconds, during
 * which a page already shows its certified posts, although much is still unknown and nothing can be written. Views and
 * lists read through a `ViewDataSource`, and this file implements one for each of the two phases.
 */
import type { Endpoint } from "../endpoint/endpoint.js";
import { internalsOf } from "../endpoint/internals.js";
import type { HistoryPage } from "../endpoint/history/history.js";
import type { UnverifiedStore } from "../endpoint/opening/early_read_client.js";
import type { Address } from "../rules/types.js";
import { PromiseCache } from "../rules/util/promise_cache.js";
import { SORT_POSITION_PREFIX, SHOWN_LOG_PREFIX } from "../rules/conversation_keys.js";
import { groupStatesForViews, listGroupChoices } from "./group_choices.js";
import type { DeviceCheck } from "../users/rules/author_check.js";
import type { ValueCache } from "../users/key_value_cache.js";
import type { ConversationCatalog, CatalogSnapshot } from "./catalog.js";
import type { ChangeNotifier } from "./change_notifier.js";
import type { MemberCache } from "./member_cache.js";
import type { SortPosition } from "./rules/list.js";
import type { ShownPostLogEntry } from "./rules/shown_post_log.js";
import type { ShownPost } from "./rules/post_rows.js";
import type { ReadState } from "./rules/unread.js";
import { conversationValueKey } from "./rules/conversation_key.js";
import type { UnackedDelivery, UnreadTracker } from "./unread_tracker.js";

/** The maximum number of conversations for which the result of `ViewDataSource.historyTail` is cached. */
const CACHED_TAILS_MAX = 32;

/** A run of consecutive posts from a history, together with the history's total length. */
export type HistorySlice = Pick<HistoryPage, "entries" | "total">;

/**
 * The interface through which views and lists access the store. When the current source changes, everything that was
 * read from the previous source must be read again.
 */
export interface ViewDataSource {
  catalogSnapshot(): Promise<CatalogSnapshot>;
  /** Reloads the listing of conversations. Never rejects. */
  refresh(): Promise<void>;
  /**
   * Resolves with whether this source can show the conversation. Always `true` once the store has passed its start-up
   * verification.
   */
  canShow(address: Address): Promise<boolean>;
  history(address: Address, after: number, limit: number): Promise<HistorySlice>;
  /**
   * Reads the end of a history, like `history`, but lets a view and its entry in the conversation list share one cached
   * read. `total` is always current, but the entries may be the range that the other caller requested.
   */
  historyTail(address: Address, after: number, limit: number): Promise<HistorySlice>;
  /** Returns a conversation's read state. See `UnreadTracker.getReadState`. */
  getReadState(address: Address, hasPending: boolean): Promise<ReadState<UnackedDelivery>>;
  /**
   * Returns the stored entries of a conversation's `ShownPostLog` (its record of the uncertified posts that the user
   * was shown), or `undefined` if this source cannot read them.
   */
  loadShownLog(address: Address): Promise<readonly ShownPostLogEntry[] | undefined>;
  /**
   * Returns the device status of each post whose author's device is retired, suspended or not yet accepted. See
   * `MemberCache.checkAuthors`.
   */
  checkAuthors(address: Address, posts: readonly ShownPost[]): Promise<ReadonlyMap<ShownPost, DeviceCheck>>;
  /** Updates a conversation's position in the list. Resolves with `undefined` if nothing was stored. */
  storePosition(
    address: Address,
    change: (stored: SortPosition | undefined) => SortPosition,
  ): Promise<SortPosition | undefined>;
}

export interface ViewDataSourceProvider {
  /** Returns the source to read from now, which depends on whether the store's start-up verification has finished. */
  current(): ViewDataSource;
  /** Waits for the endpoint to open, and resolves with the complete source. Rejects if opening fails. */
  waitForVerified(): Promise<ViewDataSource>;
}

interface SourceDependencies {
  readonly endpoint: Endpoint;
  readonly changes: ChangeNotifier;
  readonly catalog: ConversationCatalog;
  readonly memberCache: MemberCache;
  readonly unread: UnreadTracker;
  readonly values: ValueCache;
}

export function createSourceProvider(parts: SourceDependencies): ViewDataSourceProvider {
  const { endpoint } = parts;
  const { early } = internalsOf(endpoint);
  const complete = createVerifiedSource(parts);
  const partial = early ? createUnverifiedSource(early, parts, complete) : complete;
  return {
    current: () => (early?.phase === "checking" ? partial : complete),
    waitForVerified: () => internalsOf(endpoint).opened.then(() => complete),
  };
}

function createVerifiedSource({
  endpoint,
  changes,
  catalog,
  memberCache,
  unread,
  values,
}: SourceDependencies): ViewDataSource {
  const ends = new PromiseCache<Address, HistorySlice>(CACHED_TAILS_MAX);
  changes.watch((affected, change) => change && ends.invalidate(affected));
  const history: ViewDataSource["history"] = async (address, after, limit) => {
    const page = await endpoint.history(address, { after, limit });
    // Release the paging cursor. The endpoint keeps a limited number of them, so a leaked cursor would evict one of the
    // app's.
    if (page.next !== undefined) endpoint.releaseHistory(page.next);
    return page;
  };
  return {
    catalogSnapshot: () => catalog.get(),
    refresh: () => catalog.refresh(),
    canShow: async () => true,
    history,
    historyTail: (address, after, limit) => ends.get(address, () => history(address, after, limit)),
    getReadState: (address, hasPending) => unread.getReadState(address, hasPending),
    loadShownLog: async (address) =>
      (await values.get<ShownPostLogEntry[]>(conversationValueKey(SHOWN_LOG_PREFIX, address))) ?? [],
    checkAuthors: (address, posts) => memberCache.checkAuthors(address, posts),
    storePosition: (address, change) =>
      endpoint.values.update(conversationValueKey(SORT_POSITION_PREFIX, address), change),
  };
}

/**
 * Creates the source that is used while the store is being checked. It reports no strangers, blocks or unread posts. It
 * cannot check a post's device either, so it shows only conversations in which every device is stored as `ok`.
 */
function createUnverifiedSource(
  early: UnverifiedStore,
  { endpoint, memberCache }: SourceDependencies,
  complete: ViewDataSource,
): ViewDataSource {
  let listing: Promise<CatalogSnapshot> | undefined;
  const loadListing = async (): Promise<CatalogSnapshot> => ({
    posts: early.posts,
    invitations: new Map(),
    fromStrangers: new Set(),
    blocked: [],
    groups: groupStatesForViews(endpoint, await listGroupChoices(endpoint)),
  });
  const history: ViewDataSource["history"] = async (address, after, limit) =>
    (await early.history(address, { after, limit })) ?? complete.history(address, after, limit);
  return {
    catalogSnapshot: () => (listing ??= loadListing()),
    refresh: async () => undefined,
    canShow: async (address) => early.posts.has(address) && memberCache.areCachedDevicesOk(address),
    history,
    historyTail: history,
    getReadState: async () => ({ deliveries: [], seen: new Set() }),
    loadShownLog: async () => undefined,
    checkAuthors: async () => new Map(),
    storePosition: async () => undefined,
  };
}
