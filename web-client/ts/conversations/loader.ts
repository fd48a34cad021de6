/**
 * An open conversation and its line in the list of conversations must agree. So both use this class to gather the facts about it: its
 * posts, its members and what is unread. From these, `rowOf` makes the *rows*, the posts as a page shows them.
 */
import type { PostEvent } from "../rules/events.js";
import type { Address, HistoryEntry } from "../rules/types.js";
import { commonPrefixLength } from "../rules/util/common_prefix.js";
import { inSlices } from "../time/yield.js";
import type { HistoryChange } from "./changes.js";
import { PageCache } from "./page_cache.js";
import { buriedOf } from "./rules/gap.js";
import { endingOf, type MemberFacts } from "./rules/membership.js";
import { RowCache } from "./rules/row_cache.js";
import {
  headerOf,
  inOrder,
  isUncertifiedIn,
  needsEarlierPosts,
  type RowFacts,
  type ShownPost,
  uncertifiedIn,
} from "./rules/rows.js";
import type { Row, RowHeader } from "./rules/types.js";
import { readable, unreadOf } from "./rules/unread.js";
import type { Move } from "./rules/window.js";
import type { Services } from "./services.js";
import type { Source } from "./source.js";
import type { Unacknowledged } from "./unread.js";

/** How many times of arrival are kept beyond those of the loaded posts. */
const SPARE_ARRIVALS = 64;

/** A conversation at one moment. */
export interface LoadedPage<R> {
  readonly rows: readonly R[];
  /** The certified posts of the window, also those that have no row. */
  readonly entries: readonly HistoryEntry[];
  /** The posts right above the rows, as far as they were read to check or quote what a row names. */
  readonly earlier: readonly HistoryEntry[];
  readonly hasOlder: boolean;
  readonly hasNewer: boolean;
  /** How many posts are certified. */
  readonly total: number;
  /** The uncertified posts, also while `hasNewer` leaves out their rows. */
  readonly pending: readonly PostEvent[];
  /** The newest of the posts that the endpoint has not reached yet. */
  readonly preview: readonly PostEvent[];
  readonly source: Source;
  readonly members: readonly MemberFacts[];
  /** Whether retirements keep this agent from seeing another post certified. */
  readonly isEnded: boolean;
  /** The hashes of the unread posts. */
  readonly unread: ReadonlySet<string>;
  /** Like `deliveries`, with those of the devices that wait to be accepted. */
  readonly allDeliveries: readonly Unacknowledged[];
  /** The entries of the inbox that `markRead` may acknowledge, oldest first. None is newer than the loaded history. */
  readonly deliveries: readonly Unacknowledged[];
}

/** The page of an open view. */
export interface LoadedConversation extends LoadedPage<Row> {
  /** The first unread or held post above the rows. */
  readonly buried: Unacknowledged | undefined;
}

export class ConversationLoader {
  readonly #services: Services;
  readonly #address: Address;
  readonly #pages: PageCache;
  readonly #rows = new RowCache();
  /** When the backend got each post, by its hash; 0 if the store does not know. A time is stored with its post, so none changes later. */
  #arrivals = new Map<string, number>();
  /** The source of the last read, and the posts whose times it has looked up. */
  #last: { readonly source: Source; readonly posts: readonly ShownPost[] } | undefined;
  /** How many posts were certified at the last read. */
  #total = 0;

  /** It reads at most `earlierMax` posts above its window. */
  constructor(services: Services, address: Address, pageSize: number, earlierMax = 0) {
    this.#services = services;
    this.#address = address;
    this.#pages = new PageCache(address, pageSize, earlierMax);
  }

  /** Pass it every change of this conversation, or `unknown` after a time in which you have not. */
  take(change: HistoryChange | undefined): void {
    if (change === "unknown") this.#pages.invalidate();
    else if (change?.stored === "arrival") this.#takeArrival(change.hash, change.at);
    else if (change?.stored === "record") {
      if (change.entry === undefined) this.#pages.invalidate();
      else this.#pages.update(change.entry);
    }
  }

  /** Make one call at a time. */
  async read(source: Source, move: Move): Promise<LoadedConversation> {
    const page = await this.#read(source, move, (posts, facts) => this.#rowsOf(source, posts, facts));
    return { ...page, buried: buriedOf(page) };
  }

  /** Like `read`, for a caller that joins the pages. The first rows then stand below other posts, and must be compared with those. */
  readJoinable(source: Source, move: Move): Promise<LoadedPage<Row>> {
    return this.#read(source, move, async (posts, facts) => {
      while (this.#pages.canReadEarlier && this.#pages.earlier.every(({ author }) => author === posts[0]?.author))
        await this.#pages.readEarlier(source);
      return this.#rowsOf(source, posts, facts);
    });
  }

  /** Like `read` for the newest posts, but looks at none of their texts. */
  readHeaders(source: Source): Promise<LoadedPage<RowHeader>> {
    return this.#read(source, "newest", async (posts, facts) => posts.flatMap((post) => headerOf(post, facts) ?? []));
  }

  async #read<R>(
    source: Source,
    move: Move,
    rowsOf: (posts: readonly ShownPost[], facts: RowFacts) => Promise<readonly R[]>,
  ): Promise<LoadedPage<R>> {
    const { endpoint, people } = this.#services;
    const address = this.#address;
    const listed = (await source.listing()).posts.get(address) ?? 0;
    if (source !== this.#last?.source) this.#pages.invalidate();
    // In this order, a post that is certified meanwhile is found twice, and not lost.
    const { pending, preview } = uncertifiedIn(endpoint.state, address);
    const uncertified = [...pending, ...preview];
    const marks = await source.marksOf(address, uncertified.length > 0);
    const { entries, total, window } = await this.#pages.read(source, move, listed);
    const hasJumped = window.start > this.#total;
    this.#total = total;
    // A post of `uncertified` may by now be certified above the window. It would get a row at the end, and look reordered.
    if (hasJumped && !uncertified.every(isUncertifiedIn(endpoint.state, address))) {
      // Without a subscriber, no event has brought that post.
      this.#pages.invalidate();
      return this.#read(source, "stay", rowsOf);
    }
    const hasNewer = window.end < total;
    const members = await people.membersOf(address);
    const all = inOrder(entries, hasNewer ? [] : uncertified);
    // A device may be accepted during this read. Its rows and their unread count must appear in the same snapshot.
    const posts = readable(all, members);
    const checks = await source.check(address, posts);
    // A post of the preview is not stored yet, so its time comes later.
    const stored = preview.length === 0 ? posts : posts.filter((post) => !preview.some((unread) => unread === post));
    await this.#readArrivals(stored);
    this.#last = { source, posts: stored };
    // `Endpoint.forget` deletes deliveries without an event for each.
    const deliveries = total === 0 ? [] : readable(marks.deliveries, members);
    const unread = unreadOf({ ...marks, deliveries }, uncertified, members, endpoint);
    const ending = endingOf(members, endpoint.address, total)?.message;
    const bounds = { start: window.start, belowGap: preview.find((post) => all.includes(post)) };
    const facts = { viewer: endpoint, members, ending, checks, unread, arrivals: this.#arrivals, ...bounds };
    return {
      rows: await rowsOf(all, facts),
      entries,
      earlier: this.#pages.earlier,
      hasOlder: window.start > 0,
      hasNewer,
      total,
      pending,
      preview,
      source,
      members,
      isEnded: ending !== undefined,
      unread,
      allDeliveries: marks.deliveries,
      deliveries,
    };
  }

  /** Reads further back until the rows have the posts that they name. */
  async #rowsOf(source: Source, posts: readonly ShownPost[], facts: RowFacts): Promise<readonly Row[]> {
    const { monotonic } = this.#services.endpoint.clock;
    for (;;) {
      const loaded = [...this.#pages.earlier, ...posts];
      const rows: Row[] = [];
      // The work for one row is bounded, but a stranger can send many slow texts and quotations.
      await inSlices(this.#rows.rowsOf(loaded, facts), monotonic, (row) => rows.push(row));
      if (!this.#pages.canReadEarlier) return rows;
      const hasGap = facts.belowGap !== undefined;
      if (!needsEarlierPosts(rows, hasGap)) return rows;
      await this.#pages.readEarlier(source);
    }
  }

  /** A time that finds no room is read when it is needed. */
  #takeArrival(hash: string, at: number): void {
    const hasRoom = this.#arrivals.size < (this.#last?.posts.length ?? 0) + SPARE_ARRIVALS;
    if (hasRoom && !this.#arrivals.has(hash)) this.#arrivals.set(hash, at);
  }

  /** Reads the times that no event has brought. Now and then, it drops those of posts that are no longer loaded. */
  async #readArrivals(posts: readonly ShownPost[]): Promise<void> {
    const { endpoint } = this.#services;
    const added = posts.slice(commonPrefixLength(this.#last?.posts ?? [], posts));
    const missing = added.flatMap(({ author, hash }) =>
      author === endpoint.address || this.#arrivals.has(hash) ? [] : hash,
    );
    const times = missing.length > 0 ? await endpoint.receivedAt(this.#address, missing) : [];
    for (const [index, hash] of missing.entries()) this.#arrivals.set(hash, times[index] ?? 0);
    if (this.#arrivals.size > posts.length + SPARE_ARRIVALS / 2)
      this.#arrivals = new Map(posts.map(({ hash }) => [hash, this.#arrivals.get(hash) ?? 0]));
  }
}
