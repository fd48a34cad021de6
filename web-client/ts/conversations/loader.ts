/**
 * Loads the state of a conversation: its posts, its members and what is unread. An open conversation and its entry in
 * the conversation list both use this class, so that they follow the same rules. `buildRow` turns the result into
 * *rows*, the posts as a page displays them.
 */
import type { PostEvent } from "../rules/events.js";
import type { Address, HistoryEntry } from "../rules/types.js";
import { commonPrefixLength } from "../rules/util/common_prefix.js";
import { forEachYielding } from "../time/yield.js";
import type { HistoryChange } from "./change_notifier.js";
import { PageCache } from "./page_cache.js";
import { findUnloadedUnread } from "./rules/post_row_gaps.js";
import { conversationEndError, type StoredMemberInfo } from "./rules/membership.js";
import { RowCache } from "./rules/row_cache.js";
import {
  buildRowHeader,
  appendPending,
  isUncertifiedIn,
  needsEarlierPosts,
  type RowInputs,
  type ShownPost,
  uncertifiedPosts,
} from "./rules/post_rows.js";
import type { Row, RowHeader } from "./rules/types.js";
import { withoutUnacceptedAuthors, unreadHashes } from "./rules/unread.js";
import type { WindowMove } from "./rules/history_window.js";
import type { ViewServices } from "./view_services.js";
import type { ViewDataSource } from "./view_data_source.js";
import type { UnackedDelivery } from "./unread_tracker.js";
import { internalsOf } from "../endpoint/internals.js";

/** How many arrival times are cached in addition to those of the loaded posts. */
const EXTRA_ARRIVAL_TIMES = 64;

/** The loaded part of a conversation at one point in time. */
export interface LoadedPage<R> {
  readonly rows: readonly R[];
  /** The certified posts in the loaded window, including those without a row. */
  readonly entries: readonly HistoryEntry[];
  /**
   * The posts just before the loaded range, which were read only because a row refers to an older post that must be
   * checked or quoted.
   */
  readonly earlier: readonly HistoryEntry[];
  readonly hasOlder: boolean;
  readonly hasNewer: boolean;
  /** The number of certified posts in the whole conversation. */
  readonly total: number;
  /** The uncertified posts, even when their rows are omitted because `hasNewer` is true. */
  readonly pending: readonly PostEvent[];
  /** A preview of the newest posts that the endpoint has not read yet, if it is far behind. */
  readonly preview: readonly PostEvent[];
  readonly source: ViewDataSource;
  readonly members: readonly StoredMemberInfo[];
  /** Whether retired devices prevent this agent from ever seeing another post certified. */
  readonly isEnded: boolean;
  /** The hashes of the unread posts. */
  readonly unread: ReadonlySet<string>;
  /** The same inbox entries as `deliveries`, plus those from devices that have not been accepted yet. */
  readonly allDeliveries: readonly UnackedDelivery[];
  /** The inbox entries that `markRead` may acknowledge, oldest first. None is newer than the loaded history. */
  readonly deliveries: readonly UnackedDelivery[];
}

/** The loaded state of a conversation that is open in a view. */
export interface LoadedConversation extends LoadedPage<Row> {
  /** The first post that is unread or from an unaccepted device, if it is older than the loaded rows. */
  readonly unloadedUnread: UnackedDelivery | undefined;
}

export class ConversationLoader {
  readonly #services: ViewServices;
  readonly #address: Address;
  readonly #pages: PageCache;
  readonly #rows = new RowCache();
  /**
   * When each post reached the backend, keyed by hash, or 0 if the store does not know. The time is stored together
   * with its post, so it never changes.
   */
  #arrivals = new Map<string, number>();
  /** The source of the last read, and the posts whose arrival times that read looked up. */
  #last: { readonly source: ViewDataSource; readonly posts: readonly ShownPost[] } | undefined;
  /** The number of certified posts as of the last read. */
  #total = 0;

  /**
   * Creates a loader that reads `pageSize` posts at a time, plus up to `earlierMax` posts before the window to resolve
   * references.
   */
  constructor(services: ViewServices, address: Address, pageSize: number, earlierMax = 0) {
    this.#services = services;
    this.#address = address;
    this.#pages = new PageCache(address, pageSize, earlierMax);
  }

  /**
   * Applies a history change to the cached posts. Call it with every change to this conversation, or with `unknown` if
   * any may have been missed.
   */
  applyChange(change: HistoryChange | undefined): void {
    if (change === "unknown") this.#pages.invalidate();
    else if (change?.stored === "arrival") this.#cacheArrivalTime(change.hash, change.at);
    else if (change?.stored === "record") {
      if (change.entry === undefined) this.#pages.invalidate();
      else this.#pages.update(change.entry);
    }
  }

  /** Moves the window of loaded posts as `move` specifies, and loads the conversation. Calls must not overlap. */
  async read(source: ViewDataSource, move: WindowMove): Promise<LoadedConversation> {
    const page = await this.#read(source, move, (posts, facts) => this.#buildRows(source, posts, facts));
    const first = findUnloadedUnread(page);
    if (first === undefined || !page.hasNewer) return { ...page, unloadedUnread: first };
    // The post may be on either side of the window, and a delivery does not include its position in the history.
    const position = (await this.#services.unread.findPosition(first)) ?? Infinity;
    return { ...page, unloadedUnread: position < (page.entries[0]?.position ?? 0) ? first : undefined };
  }

  /**
   * Loads a page like `read`, but for a caller that concatenates pages. Also loads the preceding posts, back to one by
   * a different author, so that the page's first rows can be checked against the posts that will appear above them.
   */
  readPageWithPrecedingPosts(source: ViewDataSource, move: WindowMove): Promise<LoadedPage<Row>> {
    return this.#read(source, move, async (posts, facts) => {
      while (this.#pages.canReadEarlier && this.#pages.earlierPosts.every(({ author }) => author === posts[0]?.author))
        await this.#pages.readEarlier(source);
      return this.#buildRows(source, posts, facts);
    });
  }

  /** Loads the newest posts like `read`, but returns only row headers and does not process the posts' text. */
  readHeaders(source: ViewDataSource): Promise<LoadedPage<RowHeader>> {
    return this.#read(source, "newest", async (posts, facts) =>
      posts.flatMap((post) => buildRowHeader(post, facts) ?? []),
    );
  }

  async #read<R>(
    source: ViewDataSource,
    move: WindowMove,
    buildRows: (posts: readonly ShownPost[], facts: RowInputs) => Promise<readonly R[]>,
  ): Promise<LoadedPage<R>> {
    const { endpoint, memberCache } = this.#services;
    const address = this.#address;
    const listed = (await source.catalogSnapshot()).posts.get(address) ?? 0;
    if (source !== this.#last?.source) this.#pages.invalidate();
    // Read the uncertified posts before the history, so that a post certified in between is found twice rather than
    // missed.
    const { pending, preview } = uncertifiedPosts(endpoint.state, address);
    const uncertified = [...pending, ...preview];
    const marks = await source.getReadState(address, uncertified.length > 0);
    const { entries, total, window } = await this.#pages.read(source, move, listed);
    const hasJumped = window.start > this.#total;
    this.#total = total;
    // A post in `uncertified` may since have been certified at a position before the window. It would get a row at the
    // end and appear reordered, so read again.
    if (hasJumped && !uncertified.every(isUncertifiedIn(endpoint.state, address))) {
      // Invalidate the cached posts, because a view without a subscriber receives no events, so the newly certified
      // post may be missing from the cache.
      this.#pages.invalidate();
      return this.#read(source, "stay", buildRows);
    }
    const hasNewer = window.end < total;
    const members = await memberCache.membersOf(address);
    const all = appendPending(entries, hasNewer ? [] : uncertified);
    // Filter out unaccepted devices' posts using the same `members` as the unread count below. A device may be accepted
    // during this read, and its rows and their unread count must appear in the same snapshot.
    const posts = withoutUnacceptedAuthors(all, members);
    const checks = await source.checkAuthors(address, posts);
    // Previewed posts are not stored yet, so they have no arrival time to look up.
    const stored = preview.length === 0 ? posts : posts.filter((post) => !preview.some((unread) => unread === post));
    await this.#readArrivalTimes(stored);
    this.#last = { source, posts: stored };
    // `Endpoint.forget` deletes deliveries without emitting an event for each, so ignore cached ones if the history is
    // empty.
    const deliveries = total === 0 ? [] : withoutUnacceptedAuthors(marks.deliveries, members);
    const unread = unreadHashes({ ...marks, deliveries }, uncertified, members, endpoint);
    const endReason = conversationEndError(members, endpoint.address, total)?.message;
    const bounds = { start: window.start, belowGap: preview.find((post) => all.includes(post)) };
    const facts = { viewer: endpoint, members, endReason, checks, unread, arrivals: this.#arrivals, ...bounds };
    return {
      rows: await buildRows(all, facts),
      entries,
      earlier: this.#pages.earlierPosts,
      hasOlder: window.start > 0,
      hasNewer,
      total,
      pending,
      preview,
      source,
      members,
      isEnded: endReason !== undefined,
      unread,
      allDeliveries: marks.deliveries,
      deliveries,
    };
  }

  /**
   * Builds the rows, reading further back in the history until the posts that they refer to are loaded or the limit is
   * reached.
   */
  async #buildRows(source: ViewDataSource, posts: readonly ShownPost[], facts: RowInputs): Promise<readonly Row[]> {
    const { monotonic } = internalsOf(this.#services.endpoint).clock;
    for (;;) {
      const loaded = [...this.#pages.earlierPosts, ...posts];
      const rows: Row[] = [];
      // Yield periodically: the work per row is bounded, but a stranger can send many texts and quotations that are
      // slow to process.
      await forEachYielding(this.#rows.buildRows(loaded, facts), monotonic, (row) => rows.push(row));
      if (!this.#pages.canReadEarlier) return rows;
      const hasGap = facts.belowGap !== undefined;
      if (!needsEarlierPosts(rows, hasGap)) return rows;
      await this.#pages.readEarlier(source);
    }
  }

  /**
   * Caches a post's arrival time from an event. If the cache is full, the time is read from the store when it is
   * needed.
   */
  #cacheArrivalTime(hash: string, at: number): void {
    const hasRoom = this.#arrivals.size < (this.#last?.posts.length ?? 0) + EXTRA_ARRIVAL_TIMES;
    if (hasRoom && !this.#arrivals.has(hash)) this.#arrivals.set(hash, at);
  }

  /**
   * Reads the arrival times that events have not supplied, and occasionally evicts those of posts that are no longer
   * loaded.
   */
  async #readArrivalTimes(posts: readonly ShownPost[]): Promise<void> {
    const { endpoint } = this.#services;
    const added = posts.slice(commonPrefixLength(this.#last?.posts ?? [], posts));
    const missing = added.flatMap(({ author, hash }) =>
      author === endpoint.address || this.#arrivals.has(hash) ? [] : hash,
    );
    const times = missing.length > 0 ? await endpoint.receivedAt(this.#address, missing) : [];
    for (const [index, hash] of missing.entries()) this.#arrivals.set(hash, times[index] ?? 0);
    if (this.#arrivals.size > posts.length + EXTRA_ARRIVAL_TIMES / 2)
      this.#arrivals = new Map(posts.map(({ hash }) => [hash, this.#arrivals.get(hash) ?? 0]));
  }
}
