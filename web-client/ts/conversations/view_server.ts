/**
 * Serves the views of all tabs from the store owner, which is the only place that sees every change in order. Each
 * change updates the caches, and then refreshes the watches that it affects. Start at `#apply`.
 */
import type { RawEvent, ViewEvent } from "../owner/raw_events.js";
import type { Address } from "../rules/types.js";
import type { Refusal } from "../rules/unsent_posts.js";
import type { OwnedStore } from "../store/owned_store.js";
import type { Users } from "../users/users.js";
import { ConversationLoader, type LoaderParts } from "./loader.js";
import { MemberCache } from "./member_cache.js";
import type { AddressFilter } from "./rules/address.js";
import type { HistoryWindow } from "./rules/history_window.js";
import { uncertifiedPosts } from "./rules/post_rows.js";
import type { ViewChange, ViewQuery } from "./rules/served.js";
import { LAST_POSTS, SummaryCache } from "./summary_cache.js";
import { type ViewReader, Watch } from "./watch.js";

/** The number of conversations whose posts stay cached after their last view has closed. */
const IDLE_WINDOWS_MAX = 32;

/** The caches that views are read from. The start of the engine replaces those that were filled before it. */
interface Sources {
  readonly loader: ConversationLoader;
  readonly summaries: SummaryCache;
}

export class ViewServer {
  readonly members: MemberCache;
  /** Resolves with the sources once the store has been verified. */
  readonly verified: Promise<Sources>;
  readonly #store: OwnedStore;
  readonly #users: Users;
  readonly #parts: LoaderParts;
  readonly #watches = new Map<string, Watch>();
  /** The windows of the views that closed last, oldest first. */
  readonly #idleWindows = new Map<Address, HistoryWindow>();
  readonly #refreshes = new Set<Promise<void>>();
  #sources: Sources;

  constructor(store: OwnedStore, users: Users, parts: LoaderParts) {
    this.#store = store;
    this.#users = users;
    this.#parts = parts;
    parts.outbox.listeners.add((changed) => this.#onChange((address) => address === changed || !changed.includes(":")));
    parts.keeper.listeners.add(() => {
      for (const watch of this.#watches.values()) if (watch.query.kind === "conversation") this.#track(watch.refresh());
    });
    this.members = new MemberCache(store, users, (affected) => this.#onChange(affected));
    this.#sources = this.#createSources();
    store.whenOpen((engine) => {
      const { loader } = this.#sources;
      if (!loader.isVerified) {
        this.#sources = this.#createSources();
        this.#sources.loader.keepPostsOf(loader);
      }
      store.listen((event) =>
        event.kind === "unloaded" ? this.#onUnloaded(event.address as Address) : this.#apply(event),
      );
      engine.refusals.listeners.add(() => this.#onRefusalChange(engine.refusals.last));
      this.#onRefusalChange(engine.refusals.last);
      this.#onChange(() => true);
      return engine.watchCommits((event) => this.#apply(event));
    });
    this.verified = store.opened.then(() => this.#sources);
    // Expected: a failure to open, which every read that waits for the sources reports.
    this.verified.catch(() => undefined);
  }

  /** Sends a view's state to `send`, and then each change to it, until the returned function is called. */
  watch(query: ViewQuery, send: (change: ViewChange) => void): () => void {
    const watch = new Watch(query, this.#read, (change) => this.#store.ended.aborted || send(change));
    this.#watches.set(query.id, watch);
    this.#track(watch.refresh());
    return () => {
      watch.close();
      if (this.#watches.get(query.id) === watch) this.#watches.delete(query.id);
      if (watch.query.kind === "conversation" && watch.query.window)
        this.#keepIdle(watch.query.address, watch.query.window);
    };
  }

  /**
   * Replaces a watch's query, and resolves once the result has been sent. Resolves with `false` if there is no watch.
   */
  async update(query: ViewQuery): Promise<boolean> {
    const watch = this.#watches.get(query.id);
    await watch?.update(query);
    if (query.kind === "conversation") this.#trim(query.address);
    return watch !== undefined;
  }

  /** Returns a promise that resolves once the views have caught up with the events so far, unless they already have. */
  whenCurrent(): Promise<unknown> | undefined {
    return this.#refreshes.size > 0 ? Promise.all(this.#refreshes) : undefined;
  }

  #createSources(): Sources {
    const { members } = this;
    const loader = new ConversationLoader(this.#store, members, this.#parts, (affected) => this.#onChange(affected));
    const { directory } = this.#users;
    return { loader, summaries: new SummaryCache({ store: this.#store, directory, members, loader }) };
  }

  #apply(event: RawEvent | ViewEvent): void {
    const { cache, unread, catalog } = this.#sources.loader;
    if ("stored" in event && (this.#watches.size > 0 || cache.has(event.address))) cache.apply(event);
    unread.apply(event);
    if (catalog.apply(event)) this.#refresh(() => true);
    if ("stored" in event || event.kind === "post" || event.kind === "preview")
      this.#onChange((address) => address === event.address);
    else if (event.kind === "connection" && event.reason === "retired") this.#onChange(() => true);
    else if (event.kind === "connection" && this.#sources.loader.refusal)
      this.#onRefusalChange(this.#sources.loader.refusal);
    if (!("stored" in event) && event.kind === "post" && event.stage === "certified") this.#trim(event.address);
  }

  #onRefusalChange(refusal: Refusal | undefined): void {
    const { state, address: own } = this.#store;
    this.#sources.loader.refusal = refusal;
    const affected = new Set(state.posts.flatMap(({ author, address }) => (author === own ? address : [])));
    if (affected.size > 0) this.#onChange((address) => affected.has(address));
  }

  #onUnloaded(unloaded: Address): void {
    this.#sources.loader.cache.delete(unloaded);
    // A Durable Object also reports evictions, which reading the conversation again would undo.
    if (!this.#store.isLazy) this.#onChange((address) => address === unloaded);
  }

  #onChange(affected: AddressFilter): void {
    this.#sources.summaries.invalidate(affected);
    this.#refresh(affected);
  }

  #refresh(affected: AddressFilter): void {
    for (const watch of this.#watches.values())
      if (watch.query.kind !== "conversation" || affected(watch.query.address)) this.#track(watch.refresh());
  }

  #track(refresh: Promise<void>): void {
    this.#refreshes.add(refresh);
    void refresh.then(() => this.#refreshes.delete(refresh));
  }

  readonly #read: ViewReader = async (query, onPartial) => {
    // Strangers can start any number of conversations, so they wait for the others. That also keeps a conversation that
    // has just been accepted from leaving one section before it has joined the other.
    if (query.kind === "strangers")
      for (const watch of this.#watches.values()) if (watch.query.kind === "known") await watch.whenIdle();
    const { loader, summaries } = query.acceptsUnverified ? this.#sources : await this.verified;
    const whenVerified = () => this.#read({ ...query, acceptsUnverified: false }, onPartial);
    if (query.kind === "conversation")
      return (await loader.canShow(query.address)) ? loader.loadView(query) : whenVerified();
    const list = await summaries.read(query, onPartial);
    // An unverified store omits some conversations, so it must not report an empty list.
    return loader.isVerified || query.kind === "strangers" || list.conversations.length > 0 ? list : whenVerified();
  };

  /** Keeps a closed view's posts cached, because a page or a program often returns to the same conversation. */
  #keepIdle(address: Address, window: HistoryWindow): void {
    this.#idleWindows.delete(address);
    this.#idleWindows.set(address, { ...window, end: Math.min(window.end, window.total) });
    const evicted = [...this.#idleWindows.keys()].slice(0, -IDLE_WINDOWS_MAX);
    for (const old of evicted) this.#idleWindows.delete(old);
    for (const changed of [address, ...evicted]) this.#trim(changed);
  }

  /** Evicts the posts of a conversation that no view and no summary needs. */
  #trim(address: Address): void {
    const { catalog, cache } = this.#sources.loader;
    if (!cache.has(address)) return;
    const total = catalog.posts.get(address) ?? 0;
    const windows = [...this.#watches.values()].map(({ query }) =>
      query.kind === "conversation" && query.address === address ? query.window : undefined,
    );
    const wanted = [...windows, this.#idleWindows.get(address), { from: total - LAST_POSTS, end: total }].flatMap(
      (window) => (window ? [[window.from, Math.min(window.end, total)] as const] : []),
    );
    const uncertified = () => uncertifiedPosts(this.#store.state, address).pending.map(({ hash }) => hash);
    cache.trim(address, wanted, uncertified);
  }
}
