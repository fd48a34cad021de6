/**
 * Tracks which posts the user has read. Reading a post acknowledges its *delivery*, which is its entry in the inbox.
 * This file indexes the unacknowledged deliveries by conversation.
 *
 * The user can also read a post before it is certified, when it has no delivery yet. The hashes of such posts are
 * stored, and their deliveries are acknowledged on arrival. On an open page nearly every post is read that early, so
 * `markRead` first waits briefly for the delivery, which saves storing the hash.
 */
import { INBOX_PAGE_MAX, type RawEvent, type ViewEvent } from "../owner/raw_events.js";
import { SEEN_PREFIX } from "../rules/conversation_keys.js";
import type { Address, Message } from "../rules/types.js";
import { Deferred } from "../rules/util/deferred.js";
import { KeyedQueue } from "../rules/util/keyed_queue.js";
import { readLines } from "../store/history.js";
import type { OwnedStore } from "../store/owned_store.js";
import { ValueCache } from "../users/key_value_cache.js";
import type { AddressFilter } from "./rules/address.js";
import { conversationValueKey } from "../rules/conversation_key.js";
import type { StoredMemberInfo } from "./rules/membership.js";
import { uncertifiedPosts } from "./rules/post_rows.js";
import {
  planMarkRead,
  type ReadState,
  type ReceivedPost,
  unreadHashes,
  withoutUnacceptedAuthors,
} from "./rules/unread.js";

/** The maximum number of hashes stored per conversation for posts that were read before they were certified. */
const SEEN_MAX = 2_048;
/** How many of the newest stored hashes always survive pruning, because a previewed post can disappear and return. */
const SEEN_KEPT = 8;
/**
 * How long to wait for a post that the user has read to be certified. After that, its hash is stored to record that it
 * has been read.
 */
const CERTIFYING_MS = 1_000;

/** An unacknowledged inbox delivery, without the post's content. */
export interface UnackedDelivery extends ReceivedPost {
  readonly id: string;
  readonly sequence: number;
  readonly address: Address;
}

export class UnreadTracker {
  readonly #store: OwnedStore;
  readonly #onChange: (affected: AddressFilter) => void;
  readonly #values: ValueCache;
  /**
   * Serialises the writes to each conversation's read state. Every write causes that state to be reloaded, which may in
   * turn acknowledge deliveries, so concurrent writes would duplicate each other's calls.
   */
  readonly #writes = new KeyedQueue<Address>();
  /** The hashes passed to each in-flight call to `#markSeen`. The views already show those posts as read. */
  readonly #pendingSeen = new Set<readonly string[]>();
  /**
   * Whether the last attempt to store hashes failed, which disables optimistic updates. A page marks every unread post
   * that it shows as read, so each rollback would trigger another attempt and cause a loop.
   */
  #hasFailed = false;
  readonly #byId = new Map<string, UnackedDelivery>();
  readonly #byAddress = new Map<Address, Set<UnackedDelivery>>();
  /** The state of the index. While the inbox is being read, `events` are those to apply afterwards. */
  #inbox: "unread" | "current" | { readonly reading: Promise<void>; readonly events: (RawEvent | ViewEvent)[] } =
    "unread";

  constructor(store: OwnedStore, onChange: (affected: AddressFilter) => void) {
    this.#store = store;
    this.#onChange = onChange;
    this.#values = new ValueCache(store);
  }

  apply(event: RawEvent | ViewEvent): void {
    if (this.#inbox === "unread") return;
    if (this.#inbox !== "current") this.#inbox.events.push(event);
    else if ("stored" in event) {
      if (event.stored === "delivery") this.#add(event);
    } else if (event.kind === "acknowledgment") this.#remove(event.ids);
    else if (event.kind === "value" && event.key.startsWith(SEEN_PREFIX))
      this.#onChange((address) => conversationValueKey(SEEN_PREFIX, address) === event.key);
  }

  /** Resolves once the index is complete, which the other methods require. */
  async load(): Promise<void> {
    if (this.#inbox === "unread") {
      const events: (RawEvent | ViewEvent)[] = [];
      this.#inbox = { reading: this.#readInbox(events), events };
    }
    if (this.#inbox !== "current") await this.#inbox.reading;
  }

  /** Returns a conversation's unacknowledged deliveries at the time of the call, and the posts that were read early. */
  async getReadState(address: Address, hasUncertified: boolean): Promise<ReadState<UnackedDelivery>> {
    const deliveries = this.#deliveriesFor(address);
    if (deliveries.length === 0 && !hasUncertified) return { deliveries, seen: new Set() };
    // Copy these hashes before the first `await`, during which a call to `#markSeen` may finish and remove its own.
    const seeing = [...this.#pendingSeen].flat();
    const { isReadOnly, isLazy, log } = this.#store;
    const seen = await this.#loadSeen(address);
    const isDue = deliveries.some(({ hash }) => seen.has(hash));
    // Acknowledge the deliveries of posts that the user has already read. A failure is retried the next time the read
    // state is loaded. In a Durable Object, only the agent's `MessageServer` acknowledges deliveries.
    if (isDue && !isReadOnly && !isLazy)
      this.#writes
        .runCoalesced(address, () => this.#acknowledgeSeen(address))
        .catch(log.failureHandler("acknowledging posts"));
    return { deliveries, seen: new Set([...seen, ...seeing]) };
  }

  /** Marks the posts with these hashes as read, whether or not they are certified. */
  async markRead(address: Address, hashes: readonly string[], members: readonly StoredMemberInfo[]): Promise<void> {
    await this.load();
    const uncertified = this.#uncertified(address);
    const state = await this.getReadState(address, uncertified.length > 0);
    const unread = unreadHashes(state, uncertified, members, this.#store);
    const deliveries = withoutUnacceptedAuthors(state.deliveries, members);
    const { see, acknowledge } = planMarkRead(new Set(hashes), { unread, deliveries });
    await Promise.all([this.#markSeen(address, see), this.#writes.run(address, () => this.#acknowledge(acknowledge))]);
  }

  /** Makes an uncertified post unread again. */
  async markUnread(address: Address, hash: string): Promise<void> {
    const key = conversationValueKey(SEEN_PREFIX, address);
    await this.#writes.run(address, async () => {
      await this.#store.values.update<string[]>(key, (seen) => seen?.filter((other) => other !== hash));
    });
  }

  /** Returns the position of a delivery's post in its history, or `undefined` if it has been acknowledged. */
  async findPosition(id: string): Promise<number | undefined> {
    // A Durable Object raises the sequence numbers of deliveries that it loads late.
    for (let from = this.#byId.get(id)?.sequence; from !== undefined && this.#byId.has(id); ) {
      const [found, json = "", , sequence] = (await this.#store.call("peek", [from, false])) ?? [];
      if (found === id) {
        const { address, sender: author, postId: post } = JSON.parse(json) as Message;
        return (await readLines(this.#store, address, { start: { post }, author }, 1, undefined)).from[0];
      }
      from = sequence === undefined ? undefined : Number(sequence) + 1;
    }
    return undefined;
  }

  async #markSeen(address: Address, hashes: readonly string[]): Promise<void> {
    if (hashes.length === 0) return;
    const isOptimistic = !this.#hasFailed;
    const notify = (): void => {
      if (isOptimistic) this.#onChange((changed) => changed === address);
    };
    if (isOptimistic) this.#pendingSeen.add(hashes);
    notify();
    try {
      await this.#waitForCertification(new Set(hashes));
      await this.#writes.run(address, () => this.#storeSeen(address, new Set(hashes)));
      this.#hasFailed = false;
    } catch (thrown) {
      this.#hasFailed = true;
      notify();
      throw thrown;
    } finally {
      this.#pendingSeen.delete(hashes);
    }
  }

  /**
   * Waits up to `CERTIFYING_MS` while any of these posts is being signed or stored by the members. Does not wait for a
   * post that is only announced, because its author may be offline.
   */
  async #waitForCertification(hashes: ReadonlySet<string>): Promise<void> {
    const store = this.#store;
    const isCertifying = (): boolean =>
      store.state.posts.some(({ hash, stage }) => stage !== "sent" && hashes.has(hash));
    if (!isCertifying()) return;
    const { promise, resolve } = new Deferred();
    const cancelTimer = store.clock.startTimer(resolve, CERTIFYING_MS);
    const stop = store.listen(
      (event) => event.kind === "post" && event.stage === "certified" && !isCertifying() && resolve(),
    );
    await promise;
    cancelTimer();
    stop();
  }

  /**
   * Records that the user has read these posts: acknowledges those that have reached the inbox by now, and stores the
   * hashes of those that are still uncertified.
   */
  async #storeSeen(address: Address, hashes: ReadonlySet<string>): Promise<void> {
    const uncertified = this.#uncertified(address);
    const deliveries = this.#deliveriesFor(address);
    const isRead = ({ hash }: ReceivedPost): boolean => hashes.has(hash);
    const announced = uncertified.filter(isRead).map(({ hash }) => hash);
    const open = new Set([...uncertified, ...deliveries].map(({ hash }) => hash));
    if (announced.length > 0)
      await this.#store.values.update<string[]>(conversationValueKey(SEEN_PREFIX, address), (seen = []) => {
        const needed = seen.filter((hash, at) => open.has(hash) || at >= seen.length - SEEN_KEPT);
        return [...new Set([...needed, ...announced])].slice(-SEEN_MAX);
      });
    await this.#acknowledge(deliveries.filter(isRead));
  }

  async #loadSeen(address: Address): Promise<ReadonlySet<string>> {
    return new Set(await this.#values.get<string[]>(conversationValueKey(SEEN_PREFIX, address)));
  }

  async #acknowledgeSeen(address: Address): Promise<void> {
    const seen = await this.#loadSeen(address);
    await this.#acknowledge(this.#deliveriesFor(address).filter(({ hash }) => seen.has(hash)));
  }

  async #acknowledge(deliveries: readonly UnackedDelivery[]): Promise<void> {
    const ids = deliveries.map(({ id }) => id).filter((id) => this.#byId.has(id));
    if (ids.length === 0) return;
    await this.#store.call("acknowledge", [ids]);
    // Remove the ids here too, because the `acknowledgment` event omits the deliveries of a forgotten conversation.
    this.#remove(ids);
  }

  #uncertified(address: Address): ReceivedPost[] {
    const { pending, preview } = uncertifiedPosts(this.#store.state, address);
    return [...pending, ...preview];
  }

  #deliveriesFor(address: Address): UnackedDelivery[] {
    return [...(this.#byAddress.get(address) ?? [])];
  }

  #add({ id, sequence, address, author, hash }: UnackedDelivery): void {
    if (this.#byId.has(id)) return;
    const delivery = { id, sequence, address, author, hash };
    this.#byId.set(id, delivery);
    this.#byAddress.set(address, (this.#byAddress.get(address) ?? new Set()).add(delivery));
  }

  #remove(ids: readonly string[]): void {
    const changed = new Set<Address>();
    for (const delivery of ids.flatMap((id) => this.#byId.get(id) ?? [])) {
      this.#byId.delete(delivery.id);
      this.#byAddress.get(delivery.address)?.delete(delivery);
      changed.add(delivery.address);
    }
    if (changed.size > 0) this.#onChange((address) => changed.has(address));
  }

  async #readInbox(events: readonly (RawEvent | ViewEvent)[]): Promise<void> {
    const deliveries: UnackedDelivery[] = [];
    try {
      for (let isFull = true; isFull; ) {
        const page = await this.#store.call("peekPage", [(deliveries.at(-1)?.sequence ?? -1) + 1]);
        for (const [id, json, , sequence, hash] of page) {
          const { address, sender } = JSON.parse(json) as Message;
          deliveries.push({ id, sequence: Number(sequence), address, author: sender, hash });
        }
        isFull = page.length === INBOX_PAGE_MAX;
      }
    } catch (thrown) {
      this.#inbox = "unread";
      throw thrown;
    }
    this.#inbox = "current";
    for (const delivery of deliveries) this.#add(delivery);
    for (const event of events) this.apply(event);
  }
}
