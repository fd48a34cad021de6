/**
 * Builds the sections of the conversation list: one summary per conversation, newest first. To avoid reading every
 * history on each change, a summary is cached until its conversation changes, and summaries beyond the list's limit are
 * sorted without reading their histories. Start at `SummaryCache.read`.
 */
import { SORT_POSITION_PREFIX } from "../rules/conversation_keys.js";
import { groupsIn, isHiddenState } from "../rules/group_states.js";
import type { Address, AgentAddress } from "../rules/types.js";
import { CoalescingTask } from "../rules/util/coalescing_task.js";
import { forEachConcurrent } from "../rules/util/for_each_concurrent.js";
import type { OwnedStore } from "../store/owned_store.js";
import type { DeviceDirectory } from "../users/device_directory.js";
import type { Listing } from "./catalog.js";
import type { ConversationLoader, LoadedPosts } from "./loader.js";
import type { MemberCache } from "./member_cache.js";
import { type AddressFilter, isGroup, toConversationAddresses } from "./rules/address.js";
import { conversationValueKey } from "../rules/conversation_key.js";
import {
  canPickLastPost,
  canRecomputePosition,
  type ListSection,
  nextSortPosition,
  pickLastPost,
  type SortPosition,
  sortingTime,
} from "./rules/list.js";
import { conversationEndError, otherParties, type StoredMemberInfo } from "./rules/membership.js";
import { buildRowHeader } from "./rules/post_rows.js";
import { postsNeedingAuthor } from "./rules/posts_needing_author.js";
import type { ListQuery, ServedList, ServedSummary } from "./rules/served.js";
import type { RowHeader } from "./rules/types.js";

/** How many recent posts to read when the last one is hidden because its device has not been accepted yet. */
export const LAST_POSTS = 4;
/**
 * How many conversation summaries are read concurrently. The store handles calls in order, so more would delay the open
 * conversation.
 */
const READ_AHEAD = 4;
/** The number of conversations in a long section's first snapshot, which is published while the rest are loading. */
const FIRST_BATCH_SIZE = 25;

/** What summaries are read from. */
export interface SummarySources {
  readonly store: OwnedStore;
  readonly directory: DeviceDirectory;
  readonly members: MemberCache;
  readonly loader: ConversationLoader;
}

export class SummaryCache {
  readonly #sources: SummarySources;
  readonly #entries = new Map<Address, SummaryEntry>();
  /** The conversations' persisted sort positions by storage key, as of the first read. */
  #storedPositions: ReadonlyMap<string, SortPosition> | undefined;
  /** The last result of `#describeUnlisted`, with the listing and the version of the members that it was based on. */
  #unlisted: { listing: Listing; version: number; parts: Omit<ServedList, "conversations"> } | undefined;

  constructor(sources: SummarySources) {
    this.#sources = sources;
  }

  invalidate(affected: AddressFilter): void {
    for (const [address, entry] of this.#entries) if (affected(address)) entry.invalidate();
  }

  /** Returns a section of the list, without reading the conversations beyond its limit. */
  async read({ kind, limit }: ListQuery, onFirstBatch: (list: ServedList) => void): Promise<ServedList> {
    const sorted = await this.#sortedEntries(kind);
    const conversations: ServedSummary[] = [];
    for (const [at, entry] of sorted.entries()) {
      const wanted = limit - conversations.length;
      if (wanted < 1) break;
      if (!entry.isLoaded) for (const next of sorted.slice(at, at + Math.min(READ_AHEAD, wanted))) void next.summary();
      const summary = await entry.summary();
      if (summary !== undefined && conversations.push(summary) === FIRST_BATCH_SIZE)
        onFirstBatch({ conversations: [...conversations] });
    }
    // Wait for any pending refresh of the catalog, so that a conversation deleted in the meantime is marked stale and
    // its sort position is not stored again.
    const listing = await this.#sources.loader.catalog.get();
    // Store the sort positions, except that of the first conversation, which is read at every startup anyway. Posts to
    // a conversation that stays at the top of the list then cause no writes.
    for (const entry of sorted.slice(1)) if (entry.hasUnstoredPosition) await entry.storePosition();
    if (kind === "strangers") return { conversations };
    const { version } = this.#sources.members;
    if (this.#unlisted?.listing !== listing || this.#unlisted.version !== version)
      this.#unlisted = { listing, version, parts: await this.#describeUnlisted(listing) };
    return { conversations, ...this.#unlisted.parts };
  }

  /** Returns the parts of the list that do not depend on its limit. */
  async #describeUnlisted({ invitations, blocked, groups }: Listing): Promise<Omit<ServedList, "conversations">> {
    const { store, members } = this.#sources;
    const hidden = groupsIn(groups, "hidden");
    const describeBlocked = async (agent: AgentAddress) => ({
      ...toConversationAddresses(agent, store.address),
      member: await members.resolveParty(agent),
    });
    const describeHidden = async (address: Address) => ({
      ...toConversationAddresses(address, store.address),
      members: otherParties(await members.membersOf(address), store),
    });
    return {
      invitations: invitations.size - hidden.filter((address) => invitations.has(address)).length,
      blocked: await Promise.all(blocked.map(describeBlocked)),
      hidden: await Promise.all(hidden.map(describeHidden)),
    };
  }

  async #sortedEntries(section: ListSection): Promise<SummaryEntry[]> {
    const { store, loader } = this.#sources;
    this.#storedPositions ??= new Map(await store.values.list<SortPosition>(SORT_POSITION_PREFIX));
    if (loader.isVerified) await loader.outbox.load();
    const listing = await loader.catalog.get();
    const isInSection = ({ address }: SummaryEntry): boolean =>
      listing.fromStrangers.has(address) === (section === "strangers");
    const entries = this.#syncEntries(listing).filter(isInSection);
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
   * Returns one entry per conversation, after adding those of new conversations and dropping those of forgotten ones.
   */
  #syncEntries({ invitations }: Listing): SummaryEntry[] {
    const { store, loader } = this.#sources;
    const { posts } = loader.catalog;
    // The conversations with uncertified posts.
    const busy = new Set([...store.state.posts.map(({ address }) => address), ...loader.outbox.addresses()]);
    const addresses = new Set([...posts.keys(), ...invitations.keys(), ...busy]);
    for (const address of this.#entries.keys()) if (!addresses.has(address)) this.#entries.delete(address);
    for (const address of addresses) {
      if (this.#entries.has(address)) continue;
      const sortPosition = this.#storedPositions?.get(conversationValueKey(SORT_POSITION_PREFIX, address));
      const entry = new SummaryEntry(this.#sources, address, sortPosition);
      if (busy.has(address) || (sortPosition?.posts ?? 0) !== (posts.get(address) ?? 0)) entry.invalidate();
      this.#entries.set(address, entry);
    }
    return [...this.#entries.values()];
  }
}

/** One conversation's entry in the conversation list. */
class SummaryEntry {
  readonly address: Address;
  sortPosition: SortPosition | undefined;
  hasUnstoredPosition = false;
  readonly #sources: SummarySources;
  readonly #reads = new CoalescingTask(() => this.#read());
  /**
   * The state of the cached summary:
   *
   * - `placed`: the stored sort position is up to date, and the history has not been read.
   * - `stale`: the conversation has changed, or the last read failed.
   * - Otherwise, `summary` is up to date.
   */
  #state: "placed" | "stale" | { readonly summary: Promise<ServedSummary | undefined>; isLoaded: boolean } = "placed";

  constructor(sources: SummarySources, address: Address, sortPosition: SortPosition | undefined) {
    this.#sources = sources;
    this.address = address;
    this.sortPosition = sortPosition;
  }

  invalidate(): void {
    this.#state = "stale";
  }

  /** Whether `summary` has already resolved. */
  get isLoaded(): boolean {
    return typeof this.#state === "object" && this.#state.isLoaded;
  }

  /** Whether `sortPosition` is up to date. */
  get isPositionCurrent(): boolean {
    return this.#state === "placed" || this.isLoaded;
  }

  /**
   * Returns the conversation's summary, reading it if necessary, or `undefined` if the conversation is omitted from the
   * list.
   */
  summary(): Promise<ServedSummary | undefined> {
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

  async #read(): Promise<ServedSummary | undefined> {
    const { store, members: memberCache, loader } = this.#sources;
    const { address } = this;
    const { invitations, fromStrangers, blocked, groups } = await loader.catalog.get();
    if (isHiddenState(groups.get(address)) || !(await loader.canShow(address))) return undefined;
    if (!isGroup(address) && (await memberCache.hasBlockedMember(address, blocked))) return undefined;
    const members = await memberCache.membersOf(address);
    const others = otherParties(members, store);
    if (others.length === 0) return undefined;
    // One corrupt history must not hide the other conversations. That conversation's own view reports the error.
    const loaded = await this.#load(members, 1).catch(async (thrown: unknown) => {
      // If the store failed to open, fail the whole list.
      await store.opened;
      return store.log.failureHandler("reading a conversation", { conversation: address })(thrown);
    });
    // Estimate: an approximate current time is enough, because it only affects which post the list shows.
    const last = loaded && pickLastPost(loaded.rows, store.now());
    // Previewed posts (those that the endpoint has not read yet) have no arrival time to sort by.
    if (loaded && !loaded.posts.at(-1)?.isPreview) await this.#updatePosition(last, loaded.window.total);
    return {
      ...toConversationAddresses(address, store.address),
      members: others,
      last,
      postNeedingAuthor: loaded && postsNeedingAuthor(store.address, loaded.rows, members)[0],
      unsentPost: loaded?.rows.find(({ outbox }) => outbox),
      unread: loaded?.unread.size ?? 0,
      isFromStranger: fromStrangers.has(address),
      isInvitation: invitations.has(address),
      hasSwitchedDevice: (await memberCache.findNewerDevices(members)).length > 0,
      isEnded: loaded?.isEnded ?? false,
    };
  }

  /** Loads the uncertified posts, and at least `count` certified ones. */
  async #load(
    members: readonly StoredMemberInfo[],
    count: number,
  ): Promise<LoadedPosts & { rows: RowHeader[]; isEnded: boolean }> {
    const { store, loader } = this.#sources;
    const loaded = await loader.loadPosts(
      { address: this.address, window: undefined, move: "newest", pageSize: count },
      members,
    );
    const { start, total } = loaded.window;
    const endReason = conversationEndError(members, store.address, total)?.message;
    const rows = loaded.posts.flatMap(
      (post) => buildRowHeader(post, { viewer: store, members, start, endReason }) ?? [],
    );
    if (count < LAST_POSTS && !canPickLastPost(rows, start > 0)) return this.#load(members, LAST_POSTS);
    return { ...loaded, rows, isEnded: endReason !== undefined };
  }

  /**
   * Computes the conversation's sort position, and persists it immediately if it could not be recomputed after a
   * restart.
   */
  async #updatePosition(last: RowHeader | undefined, total: number): Promise<void> {
    const before = this.sortPosition;
    // Estimate: an approximate current time is enough, because it only affects the order of the list, which must not
    // wait for the server's clock to be fetched.
    const after = (this.sortPosition = nextSortPosition(before, last, total, this.#sources.store.now()));
    const isChanged = after.hash !== (before?.hash ?? null) || after.posts !== (before?.posts ?? 0);
    // Without a last post, the conversation may have been forgotten during the read.
    this.hasUnstoredPosition = last !== undefined && (this.hasUnstoredPosition || isChanged);
    if (this.hasUnstoredPosition && !canRecomputePosition(after, last)) await this.storePosition();
  }

  /** Persists the conversation's sort position. Never rejects. */
  async storePosition(): Promise<void> {
    // Do not store the position of a stale entry. Its conversation may have been deleted, and only the next read can
    // tell.
    if (this.#state === "stale") return;
    const { store, directory, loader } = this.#sources;
    this.hasUnstoredPosition = false;
    if (!loader.isVerified || store.isReadOnly || directory.belongsToErasedUser(this.address)) return;
    await store.values
      .put(conversationValueKey(SORT_POSITION_PREFIX, this.address), this.sortPosition)
      .catch(store.log.failureHandler("storing the order of the list"));
  }
}
