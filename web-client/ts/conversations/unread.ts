/**
 * All tabs must agree on which posts a person has read. So reading a post acknowledges its *delivery*, its entry in the inbox that the tabs
 * share, and this file keeps an index of the other deliveries by conversation.
 *
 * A person can also read a post before it is certified, when it has no delivery yet. The hashes of such posts are stored, and their
 * deliveries are acknowledged when they arrive. An open page reads nearly every post that early, so `see` first waits for the delivery.
 */
import type { Endpoint } from "../endpoint/endpoint.js";
import type { ViewEvent } from "../owner/messages.js";
import type { EndpointEvent } from "../rules/events.js";
import type { Address } from "../rules/types.js";
import { CoalescingTask } from "../rules/util/coalescing_task.js";
import { Deferred } from "../rules/util/deferred.js";
import { KeyedQueue } from "../rules/util/keyed_queue.js";
import { SEEN } from "../rules/conversation_keys.js";
import type { InboxCursor, PostReader } from "../endpoint/posts/reader.js";
import type { ValueCache } from "../users/value_cache.js";
import { type Changes, only } from "./changes.js";
import { uncertifiedIn } from "./rules/rows.js";
import type { Arrival, ReadMarks } from "./rules/unread.js";
import { valueKey } from "./rules/value_key.js";

/** The most hashes that are stored for one conversation. */
const SEEN_MAX = 2_048;
/** The newest hashes are always kept, because another tab may know of posts that this one does not. */
const SEEN_KEPT = 8;
/** How long a read post that is being certified may take before its hash is stored. */
const CERTIFYING_MS = 1_000;

/** A delivery without its content. */
export interface Unacknowledged extends Arrival {
  readonly id: string;
  readonly sequence: number;
  readonly address: Address;
}

export class Unread {
  readonly #endpoint: Endpoint;
  readonly #reader: PostReader;
  readonly #changes: Changes;
  readonly #values: ValueCache;
  readonly #reads = new CoalescingTask(() => this.#readInbox());
  /** Each write causes a read, and a read may acknowledge. Side by side, the writes of a conversation would repeat each other's calls. */
  readonly #writes = new KeyedQueue<Address>();
  /** The hashes of each running call of `see`. They count as read in this tab already. */
  readonly #seeing = new Set<readonly string[]>();
  /** Whether the last call of `see` has failed. A page marks what it shows as unread, so showing the next as read early would loop. */
  #hasFailed = false;
  #index: InboxIndex;
  /** The read of the inbox since which every new delivery has come as an event. */
  #latestRead: Promise<InboxIndex> | undefined;

  constructor(endpoint: Endpoint, reader: PostReader, changes: Changes, values: ValueCache) {
    this.#endpoint = endpoint;
    this.#reader = reader;
    this.#changes = changes;
    this.#values = values;
    this.#index = new InboxIndex(reader.cursor());
  }

  take(event: EndpointEvent | ViewEvent): void {
    // While a read is due, it alone knows the next sequence: a Durable Object renumbers the deliveries that it loads late.
    if (event.kind === "view" && event.stored === "delivery" && !(this.#latestRead && this.#index.append(event)))
      this.invalidate();
    if (event.kind === "acknowledgment") this.#remove(event.ids);
    if (event.kind === "value" && event.key.startsWith(SEEN))
      this.#changes.report((address) => valueKey(SEEN, address) === event.key);
    if (event.kind === "missed") this.#index = new InboxIndex(this.#reader.cursor());
  }

  /** The inbox may have new deliveries. */
  invalidate(): void {
    this.#latestRead = undefined;
  }

  /** Returns the marks of one conversation. `hasPending` says whether it has uncertified posts. */
  async marksOf(address: Address, hasPending: boolean): Promise<ReadMarks<Unacknowledged>> {
    // First, because a call of `see` may end while this waits.
    const seeing = [...this.#seeing].flat();
    const deliveries = (await this.#currentIndex()).of(address);
    if (deliveries.length === 0 && !hasPending) return { deliveries, seen: new Set() };
    const { state, conversationCache, log } = this.#endpoint;
    const seen = await this.#seenIn(address);
    const isDue = deliveries.some(({ hash }) => seen.has(hash));
    // If this fails, the next read tries again. In a Durable Object, which alone has a `conversationCache`, only the `Server` acknowledges.
    if (isDue && !state.connection.isReadOnly && conversationCache === undefined)
      this.#writes.join(address, () => this.#acknowledgeSeen(address)).catch(log.onFailure("acknowledging posts"));
    return { deliveries, seen: new Set([...seen, ...seeing]) };
  }

  /** Returns an unread post's position in its history, or `undefined` if it has been read since. */
  async positionOf(unread: Unacknowledged): Promise<number | undefined> {
    const message = (await this.#reader.reread(unread))?.message;
    if (message === undefined) return undefined;
    const { address, author, postId } = message;
    return (await this.#endpoint.proof(address, postId, { author })).position;
  }

  acknowledge(address: Address, deliveries: readonly Unacknowledged[]): Promise<void> {
    return this.#writes.run(address, () => this.#acknowledge(deliveries));
  }

  /** Marks posts as read that may not be certified yet. */
  async see(address: Address, hashes: readonly string[]): Promise<void> {
    if (hashes.length === 0) return;
    const isOptimistic = !this.#hasFailed;
    if (isOptimistic) {
      this.#seeing.add(hashes);
      this.#changes.report(only(address));
    }
    try {
      await this.#whileCertifying(new Set(hashes));
      await this.#writes.run(address, () => this.#storeSeen(address, new Set(hashes)));
      this.#hasFailed = false;
    } catch (thrown) {
      this.#hasFailed = true;
      if (isOptimistic) this.#changes.report(only(address));
      throw thrown;
    } finally {
      this.#seeing.delete(hashes);
    }
  }

  /** Waits while the members sign or store one of these posts, but not for an author who is away. */
  async #whileCertifying(hashes: ReadonlySet<string>): Promise<void> {
    const endpoint = this.#endpoint;
    const isCertifying = (): boolean =>
      endpoint.state.posts.some(({ hash, stage }) => stage !== "sent" && hashes.has(hash));
    if (!isCertifying()) return;
    const { promise, resolve } = new Deferred();
    const cancelTimer = endpoint.clock.startTimer(resolve, CERTIFYING_MS);
    const stopWatching = this.#changes.watch(() => isCertifying() || resolve());
    await promise;
    cancelTimer();
    stopWatching();
  }

  /** Acknowledges the posts that have a delivery by now, and stores the hashes of the others. */
  async #storeSeen(address: Address, hashes: ReadonlySet<string>): Promise<void> {
    const { pending, preview } = uncertifiedIn(this.#endpoint.state, address);
    const uncertified = [...pending, ...preview];
    const deliveries = (await this.#currentIndex()).of(address);
    const isRead = ({ hash }: { readonly hash: string }): boolean => hashes.has(hash);
    const announced = uncertified.filter(isRead).map(({ hash }) => hash);
    const open = new Set([...uncertified, ...deliveries].map(({ hash }) => hash));
    if (announced.length > 0)
      await this.#values.update<string[]>(valueKey(SEEN, address), (seen = []) => {
        const needed = seen.filter((hash, at) => open.has(hash) || at >= seen.length - SEEN_KEPT);
        return [...new Set([...needed, ...announced])].slice(-SEEN_MAX);
      });
    await this.#acknowledge(deliveries.filter(isRead));
  }

  async #seenIn(address: Address): Promise<ReadonlySet<string>> {
    return new Set(await this.#values.get<string[]>(valueKey(SEEN, address)));
  }

  async #acknowledgeSeen(address: Address): Promise<void> {
    const seen = await this.#seenIn(address);
    await this.#acknowledge(this.#index.of(address).filter(({ hash }) => seen.has(hash)));
  }

  async #acknowledge(deliveries: readonly Unacknowledged[]): Promise<void> {
    if (deliveries.length === 0) return;
    // After missed events the index is empty until it is read again.
    const index = await this.#currentIndex();
    const ids = deliveries.map(({ id }) => id).filter((id) => index.has(id));
    if (ids.length === 0) return;
    await this.#reader.acknowledge(ids);
    // The event leaves out the deliveries that were gone already.
    this.#remove(ids);
  }

  #remove(ids: readonly string[]): void {
    const changed = new Set(ids.flatMap((id) => this.#index.remove(id) ?? []));
    if (changed.size > 0) this.#changes.report((address) => changed.has(address));
  }

  #currentIndex(): Promise<InboxIndex> {
    if (this.#latestRead === undefined) {
      this.#latestRead = this.#reads.run();
      // Expected: the error that the caller gets.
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

/** The deliveries that have been read from the inbox, or have come as events since then. */
class InboxIndex {
  readonly #cursor: InboxCursor;
  readonly #byAddress = new Map<Address, Map<string, Unacknowledged>>();
  readonly #addresses = new Map<string, Address>();
  /** The ids that were removed during the running read, whose page may still have them. */
  #removed: Set<string> | undefined;

  constructor(cursor: InboxCursor) {
    this.#cursor = cursor;
  }

  /** Adds the next delivery. Returns `false` if others may lie before it, so that the inbox must be read. */
  append(delivery: Unacknowledged): boolean {
    if (this.#removed !== undefined || delivery.sequence !== this.#cursor.position) return false;
    this.#add(delivery);
    this.#cursor.skip();
    return true;
  }

  /** Adds the deliveries that have arrived since the last call. Make one call at a time. */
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

  of(address: Address): Unacknowledged[] {
    return [...(this.#byAddress.get(address)?.values() ?? [])];
  }

  #add(delivery: Unacknowledged): void {
    const { id, address } = delivery;
    this.#byAddress.set(address, (this.#byAddress.get(address) ?? new Map()).set(id, delivery));
    this.#addresses.set(id, address);
  }

  /** Returns the delivery's conversation, if the index had it. */
  remove(id: string): Address | undefined {
    const address = this.#addresses.get(id);
    this.#addresses.delete(id);
    this.#removed?.add(id);
    if (address !== undefined) this.#byAddress.get(address)?.delete(id);
    return address;
  }
}
