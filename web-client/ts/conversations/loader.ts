/**
 * Loads what the views show of a conversation: its status, and its posts with what the store knows about each. An open
 * conversation and its entry in the conversation list both use this class, so that they follow the same rules. Start at
 * `loadPosts`.
 */
import type { FileKeeper } from "../files/file_keeper.js";
import type { Outbox } from "../outbox/outbox.js";
import type { OutboxEntry } from "../outbox/rules/entries.js";
import type { RawPostEvent } from "../owner/raw_events.js";
import { readFiles } from "../rules/content/read.js";
import { isHiddenState } from "../rules/group_states.js";
import type { Address, Content, HistoryEntry } from "../rules/types.js";
import type { Refusal } from "../rules/unsent_posts.js";
import { reuseUnchanged } from "../rules/util/reuse_unchanged.js";
import type { OwnedStore } from "../store/owned_store.js";
import { Catalog } from "./catalog.js";
import type { MemberCache } from "./member_cache.js";
import { PostCache } from "./post_cache.js";
import { type AddressFilter, isGroup } from "./rules/address.js";
import { type HistoryWindow, moveWindow } from "./rules/history_window.js";
import type { StoredMemberInfo } from "./rules/membership.js";
import { awaitsPublish, describeUnsent, toPostEvent } from "./rules/outbox_posts.js";
import { findUnloadedUnread } from "./rules/post_row_gaps.js";
import { appendPending, type PostFacts, rowKey, type ServedPost, uncertifiedPosts } from "./rules/post_rows.js";
import type { ConversationQuery, ConversationStatus, ServedConversation } from "./rules/served.js";
import { unreadHashes, withoutUnacceptedAuthors } from "./rules/unread.js";
import { SetAsidePosts } from "./set_aside_posts.js";
import { type UnackedDelivery, UnreadTracker } from "./unread_tracker.js";

/** What the store owner knows about unsent posts and about files. */
export interface LoaderParts {
  readonly outbox: Pick<Outbox, "listeners" | "load" | "postsIn" | "addresses">;
  readonly keeper: Pick<FileKeeper, "listeners" | "findUnsaved">;
}

/** A window of a conversation's posts, and its read state, at one point in time. */
export interface LoadedPosts extends Pick<ServedConversation, "posts" | "setAside" | "hasPending"> {
  readonly window: HistoryWindow;
  /** The hashes of the unread posts, whether or not they are in the window. */
  readonly unread: ReadonlySet<string>;
  /** The unacknowledged deliveries, oldest first, including those from devices that have not been accepted yet. */
  readonly deliveries: readonly UnackedDelivery[];
}

/** How many of a history's latest posts can still gain signatures. Matches the engine's `RETAINED_ACTIONS_MAX`. */
const UNSETTLED_POSTS = 4;

const CHANGING_FACTS = ["receivedAt", "isUnread", "check", "outbox", "refusal"] as const;

const NO_POSTS = {
  posts: [],
  setAside: [],
  hasPending: false,
  unread: 0,
  hasReadDeliveries: false,
  unloaded: undefined,
} as const;

/**
 * Returns the leading posts of an earlier load, up to position `end`, that cannot have changed. They need not be read
 * or checked again. Returns none if one of them has become read or unread.
 */
function findSettledPosts(last: LoadedPosts, end: number, unread: ReadonlySet<string>): ServedPost[] {
  const count = Math.max(Math.min(last.window.total - UNSETTLED_POSTS, last.window.end, end) - last.window.from, 0);
  const toggled = new Set([...last.unread, ...unread].filter((hash) => last.unread.has(hash) !== unread.has(hash)));
  const settled = last.posts.slice(0, count);
  return toggled.size > 0 && settled.some(({ hash }) => toggled.has(hash)) ? [] : settled;
}

export class ConversationLoader {
  /** Whether the store had been verified when this loader was created. If not, it knows only the certified posts. */
  readonly isVerified: boolean;
  readonly catalog: Catalog;
  readonly cache: PostCache;
  readonly unread: UnreadTracker;
  readonly setAside: SetAsidePosts;
  readonly outbox: LoaderParts["outbox"];
  /** Why the endpoint's last publish did not succeed, if it did not. */
  refusal: Refusal | undefined;
  readonly #store: OwnedStore;
  readonly #keeper: LoaderParts["keeper"];
  readonly #unsentEvents = new WeakMap<OutboxEntry, RawPostEvent>();
  readonly #members: MemberCache;
  /** The last form in which each post was served. Reusing it keeps an unchanged post out of the next patch. */
  readonly #served = new WeakMap<HistoryEntry | RawPostEvent, ServedPost>();
  /** The result of loading each window, and the facts about the members that it was based on. */
  readonly #loaded = new WeakMap<HistoryWindow, LoadedPosts & { readonly basis: string }>();

  /** `onChange` is called with the conversations that have changed without an event of their own. */
  constructor(
    store: OwnedStore,
    members: MemberCache,
    parts: LoaderParts,
    onChange: (affected: AddressFilter) => void,
  ) {
    this.#store = store;
    this.#members = members;
    ({ outbox: this.outbox, keeper: this.#keeper } = parts);
    this.isVerified = store.early === undefined;
    this.catalog = new Catalog(store, onChange);
    this.cache = new PostCache(store.unverified);
    this.unread = new UnreadTracker(store, onChange);
    this.setAside = new SetAsidePosts(store, onChange);
  }

  /** Copies the posts that `early` verified before the engine started, except those that can still gain signatures. */
  keepPostsOf(early: ConversationLoader): void {
    for (const [address, total] of early.catalog.posts) this.cache.copy(early.cache, address, total - UNSETTLED_POSTS);
  }

  /**
   * Returns whether this loader can show a conversation. Until the store has been verified, it cannot check a post's
   * author, so every member must be stored as being in good standing.
   */
  async canShow(address: Address): Promise<boolean> {
    return this.isVerified || (this.catalog.posts.has(address) && this.#members.areStoredAsOk(address));
  }

  async loadStatus(address: Address): Promise<ConversationStatus> {
    const { invitations, blocked, groups } = await this.catalog.get();
    const members = await this.#members.membersOf(address);
    const hasBlockedMember = await this.#members.hasBlockedMember(address, blocked);
    const total = this.catalog.posts.get(address);
    const invitation = invitations.get(address);
    const state = groups.get(address);
    const isBlocked = state === "declined" || (hasBlockedMember && !(isGroup(address) && total !== undefined));
    return {
      members,
      total: total ?? 0,
      hasStarted: total !== undefined,
      exists: total !== undefined || !!invitation || this.#store.state.posts.some((post) => post.address === address),
      invitation: invitation && { from: invitation.from, isWaiting: invitation.isWaiting },
      isBlocked,
      isHidden: isHiddenState(state),
      isMuted: hasBlockedMember && !isBlocked && state === undefined && invitation === undefined,
    };
  }

  /** Returns the state of a conversation's view. */
  async loadView(query: ConversationQuery): Promise<ServedConversation> {
    // Read the inbox concurrently, because each call to an engine that is catching up waits for its turn.
    const [loadedStatus] = await Promise.all([this.loadStatus(query.address), this.isVerified && this.unread.load()]);
    const status = { ...loadedStatus, isVerified: this.isVerified };
    // A hidden group gets no posts, so that none can be recorded as shown or marked as read.
    if (status.isHidden) return { ...status, ...NO_POSTS, window: undefined, newerDevices: [], unsavedFiles: {} };
    const { members } = status;
    const { window, posts, setAside, hasPending, unread, deliveries } = await this.loadPosts(query, members);
    const entries = posts.slice(window.start - window.from);
    const loaded = { entries, hasOlder: window.start > 0, members, unread, allDeliveries: deliveries };
    let first = findUnloadedUnread(loaded);
    // The post may be on either side of the window, and a delivery does not include its position in the history.
    if (first && window.end < Infinity && ((await this.unread.findPosition(first.id)) ?? Infinity) >= window.start)
      first = undefined;
    const withFiles = (this.isVerified ? entries : []).flatMap(({ author, content }) => {
      const files = readFiles(content);
      return files.length > 0 ? { author, files } : [];
    });
    return {
      ...status,
      unsavedFiles: await this.#keeper.findUnsaved(query.address, withFiles),
      total: window.total,
      window,
      posts,
      setAside,
      hasPending,
      unread: unread.size,
      hasReadDeliveries: withoutUnacceptedAuthors(deliveries, members).some(({ hash }) => !unread.has(hash)),
      unloaded: first && { id: first.id, hasUnread: findUnloadedUnread(loaded, []) !== undefined },
      newerDevices: await this.#members.findNewerDevices(members),
    };
  }

  /** Moves a window over a conversation's history, and loads its posts. Call it after `loadStatus`. */
  async loadPosts(query: Omit<ConversationQuery, "kind">, members: readonly StoredMemberInfo[]): Promise<LoadedPosts> {
    const store = this.#store;
    const { address } = query;
    const [asideHashes] = this.isVerified
      ? await Promise.all([this.setAside.load(address), this.unread.load(), this.outbox.load()])
      : [];

    // Take the length of the history, the uncertified posts, the outbox and the inbox without awaiting in between, so
    // that no post can move from one to another.
    const total = this.catalog.posts.get(address) ?? 0;
    const state = this.isVerified ? store.state : { posts: [], previews: [] };
    const { pending: allPending, preview } = uncertifiedPosts(state, address);
    const pending = allPending.filter(({ hash }) => !asideHashes?.has(hash));
    const unsent = this.#unsentPosts(address, pending, members.length, total === 0);
    const uncertified = [...pending, ...unsent.keys(), ...preview];
    // Being offline explains itself.
    const refusal = this.refusal && store.state.connection.state !== "offline" ? this.refusal : undefined;
    const window = moveWindow(query.window, query.move, total, query.pageSize);
    const marks = await this.unread.getReadState(address, uncertified.length > 0);

    // `Endpoint.forget` deletes deliveries without an event for each, so ignore them if the history is empty.
    const deliveries = total === 0 ? [] : marks.deliveries;
    const unread = unreadHashes({ ...marks, deliveries }, uncertified, members, store);
    const basis = JSON.stringify([members, this.#members.version, window.from]);
    const last = query.window && this.#loaded.get(query.window);
    const end = Math.min(window.end, total);
    // A previewed post may be certified already, anywhere in the window.
    const settled = last?.basis === basis && preview.length === 0 ? findSettledPosts(last, end, unread) : [];
    const entries = await this.cache.read(address, window.from + settled.length, end);
    const posts = appendPending(entries, window.end < Infinity ? [] : uncertified);
    const visible = withoutUnacceptedAuthors(posts, members);
    const checks = this.isVerified ? await this.#members.checkAuthors(address, visible) : undefined;
    // Previewed posts are not stored yet, so they have no arrival time to look up.
    const previewed = new Set<unknown>(preview);
    const stored = visible.filter((post) => post.author !== store.address && !previewed.has(post));
    const arrivalOf = await this.cache.readArrivals(
      address,
      stored.map(({ hash }) => hash),
    );
    const serve = (post: HistoryEntry | RawPostEvent): ServedPost =>
      this.#serve(post, {
        receivedAt: arrivalOf(post.hash),
        isUnread: unread.has(post.hash),
        check: checks?.get(post) ?? "ok",
        isPreview: previewed.has(post),
        outbox: undefined,
        refusal:
          refusal && "stage" in post && post.author === store.address && awaitsPublish(post) ? refusal : undefined,
        ...("stage" in post && unsent.get(post)),
      });
    const loaded = {
      window,
      posts: settled.concat(posts.map(serve)),
      setAside: allPending.filter(({ hash }) => asideHashes?.has(hash)).map(({ author, hash }) => ({ author, hash })),
      hasPending: pending.length > 0,
      unread,
      deliveries,
    };
    this.#loaded.set(window, { ...loaded, basis });
    return loaded;
  }

  /** Returns a conversation's posts in the outbox, except one that the engine has just added to `pending`. */
  #unsentPosts(
    address: Address,
    pending: readonly RawPostEvent[],
    members: number,
    isFirst: boolean,
  ): Map<RawPostEvent, Pick<PostFacts, "outbox" | "refusal">> {
    const own = this.#store.address;
    const all = this.isVerified ? this.outbox.postsIn(address) : [];
    const [first] = all;
    if (first === undefined) return new Map();
    const isTaken = pending.some(({ author, postId }) => author === own && postId === first.entry.postId);
    return new Map(
      all.slice(Number(isTaken)).map((post) => {
        const { entry } = post;
        const event = this.#unsentEvents.get(entry) ?? toPostEvent({ ...entry, address }, own, members, isFirst);
        this.#unsentEvents.set(entry, event);
        return [event, describeUnsent(post, first)];
      }),
    );
  }

  #serve(post: HistoryEntry | RawPostEvent, facts: Omit<PostFacts, "key">): ServedPost {
    const last = this.#served.get(post);
    const isSame = (fact: keyof typeof facts): boolean => reuseUnchanged(last?.[fact], facts[fact]) === last?.[fact];
    if (last && CHANGING_FACTS.every(isSame)) return last;
    const content = last?.content ?? ("stage" in post ? (JSON.parse(post.content) as Content) : post.content);
    const served = { ...post, content, key: rowKey(post), ...facts };
    this.#served.set(post, served);
    return served;
  }
}
