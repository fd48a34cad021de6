/**
 * Builds the sections of a `LiveConversationList`: one summary per conversation, newest first. To avoid
 * reading every history on each change, a summary is cached until an event affects its conversation, and summaries
 * beyond the list's limit are sorted without reading their histories. Start at `SummaryCache.read`.
 */
import { buildExcerpt } from "../rules/display/excerpt.js";
import { isHiddenState } from "../rules/group_states.js";
import type { Address } from "../rules/types.js";
import { CoalescingTask } from "../rules/util/coalescing_task.js";
import { forEachConcurrent } from "../rules/util/for_each_concurrent.js";
import { SORT_POSITION_PREFIX } from "../rules/conversation_keys.js";
import type { CatalogSnapshot } from "./catalog.js";
import type { AddressFilter, HistoryChange } from "./change_notifier.js";
import { ConversationLoader, type LoadedPage } from "./loader.js";
import { isGroup, toConversationAddresses } from "./rules/address.js";
import {
  canPickLastPost,
  canRecomputePosition,
  pickLastPost,
  type SortPosition,
  nextSortPosition,
  type ListSection,
  sortingTime,
} from "./rules/list.js";
import { isViewerDevice, distinctParties } from "./rules/membership.js";
import { postsNeedingAuthor } from "./rules/posts_needing_author.js";
import type { ConversationSummary, RowHeader } from "./rules/types.js";
import { conversationValueKey } from "./rules/conversation_key.js";
import type { ViewServices } from "./view_services.js";
import type { ViewDataSource } from "./view_data_source.js";
import { internalsOf } from "../endpoint/internals.js";

/** How many recent posts to read when the last one is hidden because its device has not been accepted yet. */
const LAST_POSTS = 4;
/**
 * How many conversation summaries are read concurrently. The store handles calls in order, so more would delay the open
 * conversation.
 */
const READ_AHEAD = 4;

export class SummaryCache {
  readonly #services: ViewServices;
  readonly #entries = new Map<Address, SummaryEntry>();
  /**
   * The conversations whose history has changed since the endpoint opened. The catalog is not reloaded for each post,
   * so its count cannot show that their stored sort positions are stale.
   */
  readonly #changed = new Set<Address>();
  /** The conversations' persisted sort positions by storage key, as of the first read. */
  #storedPositions: ReadonlyMap<string, SortPosition> | undefined;
  /**
   * The `ViewDataSource` (the interface to the store) from which the cached list entries were read. It changes once the
   * store has been verified at startup.
   */
  #source: ViewDataSource | undefined;

  constructor(services: ViewServices) {
    this.#services = services;
  }

  invalidate(affected: AddressFilter, change: HistoryChange | undefined): void {
    if (typeof change === "object") this.#changed.add(change.address);
    for (const [address, entry] of this.#entries) if (affected(address)) entry.invalidate(change);
  }

  /**
   * Returns the first `limit` conversation summaries of a section, without reading the rest. After each one, calls
   * `onProgress` with the summaries so far.
   */
  async read(
    section: ListSection,
    limit: number,
    onProgress: (summaries: readonly ConversationSummary[]) => void,
  ): Promise<readonly ConversationSummary[]> {
    const { sources } = this.#services;
    const source = sources.current();
    const sorted = await this.#sortedEntries(source, section);
    const summaries: ConversationSummary[] = [];
    for (const [at, entry] of sorted.entries()) {
      const wanted = limit - summaries.length;
      if (wanted < 1) break;
      if (!entry.isLoaded) for (const next of sorted.slice(at, at + Math.min(READ_AHEAD, wanted))) void next.summary();
      const summary = await entry.summary();
      if (summary === undefined) continue;
      summaries.push(summary);
      onProgress(summaries);
    }
    // While the store is still being verified, `source` omits some conversations, so wait for the complete source
    // before reporting an empty list.
    if (section === "known" && summaries.length === 0 && source !== (await sources.waitForVerified()))
      return this.read(section, limit, onProgress);
    // Wait for any pending refresh of the set of conversations, so that one deleted in the meantime is marked stale and
    // its sort position is not stored again.
    await sources.current().catalogSnapshot();
    // Store the sort positions, except that of the first conversation, which is read at every startup anyway. Posts to
    // a conversation that stays at the top of the list then cause no writes.
    for (const entry of sorted.slice(1)) if (entry.hasUnstoredPosition) await entry.storePosition();
    return summaries;
  }

  async #sortedEntries(source: ViewDataSource, section: ListSection): Promise<SummaryEntry[]> {
    const listing = await source.catalogSnapshot();
    const sectionOf = ({ address }: SummaryEntry): ListSection =>
      listing.fromStrangers.has(address) ? "strangers" : "known";
    const entries = (await this.#syncEntries(source, listing)).filter((entry) => sectionOf(entry) === section);
    // Read the summaries whose position is stale in parallel, because each may wait for the Registry and strangers can
    // create any number of them.
    await forEachConcurrent(entries.filter(({ isPositionCurrent }) => !isPositionCurrent).values(), (entry) =>
      entry.summary(),
    );
    const timeOf = ({ sortPosition, address }: SummaryEntry): number =>
      sortingTime(sortPosition, listing.invitations.has(address));
    const timed = entries.map((entry) => ({ entry, time: timeOf(entry) }));
    timed.sort((one, other) => other.time - one.time || (one.entry.address < other.entry.address ? -1 : 1));
    return timed.map(({ entry }) => entry);
  }

  /**
   * Returns one summary per conversation, after adding summaries for new conversations and dropping those of forgotten
   * ones.
   */
  async #syncEntries(source: ViewDataSource, { posts, invitations }: CatalogSnapshot): Promise<SummaryEntry[]> {
    const { endpoint } = this.#services;
    const stored = (this.#storedPositions ??= new Map(await endpoint.values.list<SortPosition>(SORT_POSITION_PREFIX)));
    // The source changes once the store has been verified. List entries read before then may have been sorted without
    // their uncertified posts, so start again from the stored sort positions.
    if (source !== this.#source) this.#entries.clear();
    this.#source = source;
    // The conversations with uncertified posts.
    const busy = new Set(endpoint.state.posts.map(({ address }) => address));
    const addresses = new Set([...posts.keys(), ...invitations.keys(), ...busy]);
    for (const address of this.#entries.keys()) if (!addresses.has(address)) this.#entries.delete(address);
    for (const address of addresses) {
      if (this.#entries.has(address)) continue;
      const sortPosition = stored.get(conversationValueKey(SORT_POSITION_PREFIX, address));
      const entry = new SummaryEntry(this.#services, source, address, sortPosition);
      const hasOtherCount = (sortPosition?.posts ?? 0) !== (posts.get(address) ?? 0);
      if (busy.has(address) || this.#changed.has(address) || hasOtherCount) entry.invalidate();
      this.#entries.set(address, entry);
    }
    return [...this.#entries.values()];
  }
}

/** One conversation's entry in the conversation list. */
class SummaryEntry {
  readonly address: Address;
  readonly #services: ViewServices;
  readonly #source: ViewDataSource;
  readonly #loader: ConversationLoader;
  readonly #reads = new CoalescingTask(() => this.#read());
  /** The conversation's sort position in the list. */
  #sortPosition: SortPosition | undefined;
  /** The pending update to the stored sort position, or `undefined` if the stored one is up to date. */
  #pendingPositionUpdate: ((before: SortPosition | undefined) => SortPosition) | undefined;
  /**
   * The state of the cached summary:
   *
   * - `placed`: the stored sort position is up to date, and the history has not been read.
   * - `stale`: the conversation has changed, or the last read failed.
   * - Otherwise, `summary` is up to date.
   */
  #state: "placed" | "stale" | { readonly summary: Promise<ConversationSummary | undefined>; isLoaded: boolean } =
    "placed";

  constructor(
    services: ViewServices,
    source: ViewDataSource,
    address: Address,
    sortPosition: SortPosition | undefined,
  ) {
    this.address = address;
    this.#services = services;
    this.#source = source;
    this.#loader = new ConversationLoader(services, address, 1);
    this.#sortPosition = sortPosition;
  }

  invalidate(change?: HistoryChange): void {
    this.#loader.applyChange(change);
    this.#state = "stale";
  }

  get sortPosition(): SortPosition | undefined {
    return this.#sortPosition;
  }

  /** Whether `summary` has already resolved. */
  get isLoaded(): boolean {
    return typeof this.#state === "object" && this.#state.isLoaded;
  }

  /** Whether the sort position in `sortPosition` is up to date. */
  get isPositionCurrent(): boolean {
    return this.#state === "placed" || this.isLoaded;
  }

  get hasUnstoredPosition(): boolean {
    return this.#pendingPositionUpdate !== undefined;
  }

  /**
   * Returns the conversation's summary, reading it if necessary, or `undefined` if the conversation is omitted from the
   * list.
   */
  summary(): Promise<ConversationSummary | undefined> {
    if (typeof this.#state === "string") {
      const state = (this.#state = { summary: this.#reads.run(), isLoaded: false as boolean });
      // Expected: a failed read, whose error the caller receives through the returned promise.
      state.summary.then(
        () => (state.isLoaded = true),
        () => this.invalidate(),
      );
    }
    return this.#state.summary;
  }

  async #read(): Promise<ConversationSummary | undefined> {
    const { endpoint, memberCache } = this.#services;
    const { address } = this;
    const { invitations, fromStrangers, blocked, groups } = await this.#source.catalogSnapshot();
    if (isHiddenState(groups.get(address)) || !(await this.#source.canShow(address))) return undefined;
    if (!isGroup(address) && (await memberCache.hasBlockedMember(address, blocked))) return undefined;
    // One corrupt history must not hide the other conversations. That conversation's own view reports the error.
    const loaded = await this.#load().catch(async (thrown: unknown) => {
      // If the store failed to open, fail the whole list.
      await internalsOf(endpoint).opened;
      return internalsOf(endpoint).log.failureHandler("reading a conversation", { conversation: address })(thrown);
    });
    // Estimate: an approximate current time is enough, because it only affects which post the list shows.
    const last = loaded && pickLastPost(loaded.rows, endpoint.now());
    // Previewed posts (those that the endpoint has not read yet) have no arrival time to sort by.
    if (loaded?.preview.length === 0) await this.#updatePosition(loaded, last);
    const members = loaded?.members ?? (await memberCache.membersOf(address));
    const others = members.filter((member) => !isViewerDevice(member, endpoint));
    if (others.length === 0) return undefined;
    return {
      ...toConversationAddresses(address, endpoint.address),
      members: distinctParties(others),
      last: last && { ...last, ...buildExcerpt(last.content) },
      postNeedingAuthor: loaded && postsNeedingAuthor(endpoint.address, loaded.rows, members)[0],
      unread: loaded?.unread.size ?? 0,
      isFromStranger: fromStrangers.has(address),
      isInvitation: invitations.has(address),
      hasSwitchedDevice: (await memberCache.findNewerDevices(members)).size > 0,
      isEnded: loaded?.isEnded ?? false,
    };
  }

  async #load(): Promise<LoadedPage<RowHeader>> {
    const short = await this.#loader.readHeaders(this.#source);
    if (canPickLastPost(short)) return short;
    return new ConversationLoader(this.#services, this.address, LAST_POSTS).readHeaders(this.#source);
  }

  /**
   * Computes the conversation's sort position, and persists it immediately if it could not be recomputed after a
   * restart.
   */
  async #updatePosition({ rows, total }: LoadedPage<RowHeader>, last: RowHeader | undefined): Promise<void> {
    const { endpoint } = this.#services;
    // Estimate: an approximate current time is enough, because it only affects the order of the list, which must not
    // wait for the server's clock to be fetched.
    const after = (before: SortPosition | undefined) => nextSortPosition(before, last, total, endpoint.now());
    const sortPosition = after(this.#sortPosition);
    const isChanged =
      sortPosition.hash !== (this.#sortPosition?.hash ?? null) ||
      sortPosition.posts !== (this.#sortPosition?.posts ?? 0);
    this.#sortPosition = sortPosition;
    // The conversation may have been forgotten during the read.
    if (rows.length === 0) this.#pendingPositionUpdate = undefined;
    else if (isChanged) this.#pendingPositionUpdate = after;
    if (!canRecomputePosition(sortPosition, last)) await this.storePosition();
  }

  /** Persists the conversation's sort position if it has changed. Never rejects. */
  async storePosition(): Promise<void> {
    const after = this.#pendingPositionUpdate;
    // Do not store the position of a stale entry. Its conversation may have been deleted, and only the next read can
    // tell.
    if (after === undefined || this.#state === "stale") return;
    const { endpoint, directory } = this.#services;
    const sortPosition = this.#sortPosition;
    this.#pendingPositionUpdate = undefined;
    if (directory.belongsToErasedUser(this.address) || endpoint.state.connection.reason === "read-only") return;
    // Apply the update to the stored value, because another tab may have seen the post first.
    const stored = await this.#source
      .storePosition(this.address, after)
      .catch(internalsOf(endpoint).log.failureHandler("storing the order of the list"));
    if (this.#sortPosition === sortPosition) this.#sortPosition = stored ?? sortPosition;
  }
}
