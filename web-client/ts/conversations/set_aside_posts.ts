/**
 * Stores the hashes of the uncertified posts that the user has *set aside*, which views neither show nor cite (decision
 * 0090). A hash is deleted once its post has been certified or replaced.
 */
import { conversationValueKey } from "../rules/conversation_key.js";
import { SET_ASIDE_PREFIX } from "../rules/conversation_keys.js";
import { ConclaveError } from "../rules/errors.js";
import type { Address } from "../rules/types.js";
import { PromiseCache } from "../rules/util/promise_cache.js";
import type { OwnedStore } from "../store/owned_store.js";
import type { AddressFilter } from "./rules/address.js";
import { uncertifiedPosts } from "./rules/post_rows.js";

/** The maximum number of set-aside posts per conversation. Beyond it, the post that was set aside first shows again. */
const SET_ASIDE_MAX = 1_024;

const keyOf = (address: Address): string => conversationValueKey(SET_ASIDE_PREFIX, address);

export class SetAsidePosts {
  readonly #store: OwnedStore;
  /** The hashes of all conversations, by key. Few have any, so one read replaces a read for each conversation. */
  readonly #stored = new PromiseCache<string, ReadonlyMap<string, string[]>>(1);

  constructor(store: OwnedStore, onChange: (affected: AddressFilter) => void) {
    this.#store = store;
    store.listen((event) => {
      if (event.kind !== "value" || !event.key.startsWith(SET_ASIDE_PREFIX)) return;
      this.#stored.invalidate(() => true);
      onChange((address) => keyOf(address) === event.key);
    });
  }

  /** Returns the hashes of a conversation's set-aside posts. Call it only once the store has been verified. */
  async load(address: Address): Promise<ReadonlySet<string>> {
    const { values, isReadOnly, isLazy, log } = this.#store;
    const all = await this.#stored.get(SET_ASIDE_PREFIX, async () => new Map(await values.list(SET_ASIDE_PREFIX)));
    const hashes = all.get(keyOf(address)) ?? [];
    // In a Durable Object, a post also leaves the engine's state when its conversation is evicted.
    if (hashes.length > 0 && this.#filterPending(address, hashes).length < hashes.length && !isReadOnly && !isLazy)
      this.#write(address, []).catch(log.failureHandler("pruning the set-aside posts"));
    return new Set(hashes);
  }

  async add(address: Address, hash: string): Promise<void> {
    if (this.#filterPending(address, [hash]).length === 0)
      throw new ConclaveError("not-found", "the post cannot be set aside: it is certified, replaced or still loading");
    await this.#write(address, [hash]);
  }

  /** Returns the `hashes` of other members' uncertified posts, except previews, which may be certified already. */
  #filterPending(address: Address, hashes: readonly string[]): string[] {
    const { state, address: own } = this.#store;
    const { pending } = uncertifiedPosts(state, address);
    const theirs = new Set(pending.filter(({ author }) => author !== own).map(({ hash }) => hash));
    return [...new Set(hashes)].filter((hash) => theirs.has(hash));
  }

  #write(address: Address, added: readonly string[]): Promise<unknown> {
    return this.#store.values.update<string[]>(keyOf(address), (stored = []) => {
      const kept = this.#filterPending(address, [...stored, ...added]).slice(-SET_ASIDE_MAX);
      return kept.length > 0 ? kept : undefined;
    });
  }
}
