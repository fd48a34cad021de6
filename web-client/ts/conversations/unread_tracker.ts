/**
 * Tracks which posts the user has read, consistently across tabs. Reading a post acknowledges its *delivery*, which is
 * its entry in the inbox that all tabs share. This file indexes the unacknowledged deliveries by conversation.
 *
 * The user can also read a post before it is certified, when it has no delivery yet. The hashes of such posts are
 * stored, and their deliveries are acknowledged on arrival. On an open page nearly every post is read that early, so
 * `markSeen` first waits briefly for the delivery, which saves storing the hash.
 */
import type { Endpoint } from "../endpoint/endpoint.js";
import { internalsOf } from "../endpoint/internals.js";
import type { ViewEvent } from "../owner/raw_events.js";
import type { EndpointEvent } from "../rules/events.js";
import type { Address } from "../rules/types.js";
import { CoalescingTask } from "../rules/util/coalescing_task.js";
import { Deferred } from "../rules/util/deferred.js";
import { KeyedQueue } from "../rules/util/keyed_queue.js";
import { SEEN_PREFIX } from "../rules/conversation_keys.js";
import type { InboxCursor, PostReader } from "../endpoint/posts/reader.js";
import type { ValueCache } from "../users/key_value_cache.js";
import { type ChangeNotifier, matchAddress } from "./change_notifier.js";
import { uncertifiedPosts } from "./rules/post_rows.js";
import type { ReceivedPost, ReadState } from "./rules/unread.js";
import { conversationValueKey } from "./rules/conversation_key.js";

/** The maximum number of hashes stored per conversation for posts that were read before they were certified. */
const SEEN_MAX = 2_048;
/**
 * How many of the newest stored hashes always survive pruning, because another tab may know of posts that this tab does
 * not.
 */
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
  readonly #endpoint: Endpoint;
  readonly #reader: PostReader;
  readonly #changes: ChangeNotifier;
  readonly #values: ValueCache;
  readonly #reads = new CoalescingTask(() => this.#readInbox());
  /**
   * Serialises the writes to each conversation's read state. Every write causes that state to be reloaded, which may in
   * turn acknowledge deliveries, so concurrent writes would duplicate each other's calls.
   */
  readonly #writes = new KeyedQueue<Address>();
  /** The hashes passed to each in-flight call to `markSeen`. This tab already treats those posts as read. */
  readonly #pendingSeen = new Set<readonly string[]>();
  /**
   * Whether the last attempt to mark posts as read (`markSeen`) failed, which disables optimistic updates. A page marks
   * every unread post that it shows as read, so each rollback would trigger another attempt and cause a loop.
   */
  #hasFailed = false;
  #index: InboxIndex;
  /**
   * The latest read of the inbox, which stays valid as long as every newer delivery has arrived as an event.
   * `undefined` if the inbox must be read again.
   */
  #latestRead: Promise<InboxIndex> | undefined;

  constructor(endpoint: Endpoint, reader: PostReader, changes: ChangeNotifier, values: ValueCache) {
    this.#endpoint = endpoint;
    this.#reader = reader;
    this.#changes = changes;
    this.#values = values;
    this.#index = new InboxIndex(reader.cursor());
  }

  handleEvent(event: EndpointEvent | ViewEvent): void {
    // Do not add the delivery to the index while the inbox needs reloading. Only the reload can determine the next
    // sequence number, because a Durable Object renumbers deliveries that it loads late.
    if (event.kind === "view" && event.stored === "delivery" && !(this.#latestRead && this.#index.append(event)))
      this.invalidate();
    if (event.kind === "acknowledgment") this.#remove(event.ids);
    if (event.kind === "value" && event.key.startsWith(SEEN_PREFIX))
      this.#changes.notify((address) => conversationValueKey(SEEN_PREFIX, address) === event.key);
    if (event.kind === "missed") this.#index = new InboxIndex(this.#reader.cursor());
  }

  /** Marks the index as stale, because the inbox may contain new deliveries. */
  invalidate(): void {
    this.#latestRead = undefined;
  }

  /**
   * Returns a conversation's read state: its unacknowledged deliveries and the hashes of posts that were read before
   * certification. `hasPending` indicates whether the conversation has uncertified posts.
   */
  async getReadState(address: Address, hasPending: boolean): Promise<ReadState<UnackedDelivery>> {
    // Copy these hashes before the first `await`, during which a call to `markSeen` may finish and remove its own.
    const seeing = [...this.#pendingSeen].flat();
    const deliveries = (await this.#currentIndex()).deliveriesFor(address);
    if (deliveries.length === 0 && !hasPending) return { deliveries, seen: new Set() };
    const { state } = this.#endpoint;
    const { conversationCache, log } = internalsOf(this.#endpoint);
    const seen = await this.#loadSeen(address);
    const isDue = deliveries.some(({ hash }) => seen.has(hash));
    // Acknowledge the deliveries of posts that the user has already read. A failure is retried the next time the read
    // state is loaded. Skipped in a Durable Object (the only host with a `conversationCache`), where only the agent's
    // `MessageServer` acknowledges deliveries.
    if (isDue && state.connection.reason !== "read-only" && conversationCache === undefined)
      this.#writes
        .runCoalesced(address, () => this.#acknowledgeSeen(address))
        .catch(log.failureHandler("acknowledging posts"));
    return { deliveries, seen: new Set([...seen, ...seeing]) };
  }

  /** Returns an unread post's position in its history, or `undefined` if the user has read the post in the meantime. */
  async findPosition(unread: UnackedDelivery): Promise<number | undefined> {
    const message = (await this.#reader.reread(unread))?.message;
    if (message === undefined) return undefined;
    const { address, author, postId } = message;
    return (await this.#endpoint.proof(address, postId, { author })).position;
  }

  acknowledge(address: Address, deliveries: readonly UnackedDelivery[]): Promise<void> {
    return this.#writes.run(address, () => this.#acknowledge(deliveries));
  }

  /** Marks the posts with these hashes as read, even if they are not certified yet. */
  async markSeen(address: Address, hashes: readonly string[]): Promise<void> {
    if (hashes.length === 0) return;
    const isOptimistic = !this.#hasFailed;
    if (isOptimistic) {
      this.#pendingSeen.add(hashes);
      this.#changes.notify(matchAddress(address));
    }
    try {
      await this.#waitForCertification(new Set(hashes));
      await this.#writes.run(address, () => this.#storeSeen(address, new Set(hashes)));
      this.#hasFailed = false;
    } catch (thrown) {
      this.#hasFailed = true;
      if (isOptimistic) this.#changes.notify(matchAddress(address));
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
    const endpoint = this.#endpoint;
    const isCertifying = (): boolean =>
      endpoint.state.posts.some(({ hash, stage }) => stage !== "sent" && hashes.has(hash));
    if (!isCertifying()) return;
    const { promise, resolve } = new Deferred();
    const cancelTimer = internalsOf(endpoint).clock.startTimer(resolve, CERTIFYING_MS);
    const stopWatching = this.#changes.watch(() => isCertifying() || resolve());
    await promise;
    cancelTimer();
    stopWatching();
  }

  /**
   * Records that the user has read these posts: acknowledges those that have reached the inbox by now, and stores the
   * hashes of those that are still uncertified.
   */
  async #storeSeen(address: Address, hashes: ReadonlySet<string>): Promise<void> {
    const { pending, preview } = uncertifiedPosts(this.#endpoint.state, address);
    const uncertified = [...pending, ...preview];
    const deliveries = (await this.#currentIndex()).deliveriesFor(address);
    const isRead = ({ hash }: { readonly hash: string }): boolean => hashes.has(hash);
    const announced = uncertified.filter(isRead).map(({ hash }) => hash);
    const open = new Set([...uncertified, ...deliveries].map(({ hash }) => hash));
    if (announced.length > 0)
      await this.#values.update<string[]>(conversationValueKey(SEEN_PREFIX, address), (seen = []) => {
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
    await this.#acknowledge(this.#index.deliveriesFor(address).filter(({ hash }) => seen.has(hash)));
  }

  async #acknowledge(deliveries: readonly UnackedDelivery[]): Promise<void> {
    if (deliveries.length === 0) return;
    // Wait for the current index, because after missed events it is empty until the inbox has been read again.
    const index = await this.#currentIndex();
    const ids = deliveries.map(({ id }) => id).filter((id) => index.has(id));
    if (ids.length === 0) return;
    await this.#reader.acknowledge(ids);
    // Remove the ids here too, because the `acknowledgment` event omits deliveries that were already gone.
    this.#remove(ids);
  }

  #remove(ids: readonly string[]): void {
    const changed = new Set(ids.flatMap((id) => this.#index.remove(id) ?? []));
    if (changed.size > 0) this.#changes.notify((address) => changed.has(address));
  }

  #currentIndex(): Promise<InboxIndex> {
    if (this.#latestRead === undefined) {
      this.#latestRead = this.#reads.run();
      // Expected: the caller receives the same error.
      this.#latestRead.catch(() => this.invalidate());
    }
    return this.#latestRead;
  }

  async #readInbox(): Promise<InboxIndex> {
    const index = this.#index;
    await index.read();
    return index;
  }
}

/**
 * An index of the unacknowledged deliveries by conversation, filled by reading the inbox and then kept up to date from
 * events.
 */
class InboxIndex {
  readonly #cursor: InboxCursor;
  readonly #byAddress = new Map<Address, Map<string, UnackedDelivery>>();
  readonly #addresses = new Map<string, Address>();
  /**
   * The ids removed during the read in progress, whose current page may still contain them. `undefined` between reads.
   */
  #removed: Set<string> | undefined;

  constructor(cursor: InboxCursor) {
    this.#cursor = cursor;
  }

  /**
   * Adds a delivery if it is the next in sequence. Returns `false` if earlier deliveries may be missing, in which case
   * the inbox must be read.
   */
  append(delivery: UnackedDelivery): boolean {
    if (this.#removed !== undefined || delivery.sequence !== this.#cursor.position) return false;
    this.#add(delivery);
    this.#cursor.skip();
    return true;
  }

  /** Adds the deliveries that have arrived in the inbox since the last call. Must not be called concurrently. */
  async read(): Promise<void> {
    const removed = (this.#removed = new Set());
    try {
      for await (const { id, sequence, message } of this.#cursor.read({ inPages: true })) {
        const { address, author, hash } = message;
        if (!removed.has(id)) this.#add({ id, sequence, address, author, hash });
      }
    } finally {
      this.#removed = undefined;
    }
  }

  has(id: string): boolean {
    return this.#addresses.has(id);
  }

  deliveriesFor(address: Address): UnackedDelivery[] {
    return [...(this.#byAddress.get(address)?.values() ?? [])];
  }

  #add(delivery: UnackedDelivery): void {
    const { id, address } = delivery;
    this.#byAddress.set(address, (this.#byAddress.get(address) ?? new Map()).set(id, delivery));
    this.#addresses.set(id, address);
  }

  /** Removes a delivery and returns its conversation's address, or `undefined` if the delivery was not in the index. */
  remove(id: string): Address | undefined {
    const address = this.#addresses.get(id);
    this.#addresses.delete(id);
    this.#removed?.add(id);
    if (address !== undefined) this.#byAddress.get(address)?.delete(id);
    return address;
  }
}
