/**
 * All tabs must agree on which posts a person has read. So reading a post acknowledges its *delivery*, its entry in the inbox that the tabs
 * share, and this file keeps an index of the other deliveries by conversation.
 *
 * A person can also read a post before it is certified, when it has no delivery yet. The hashes of such posts are stored, and their
 * deliveries are acknowledged when they arrive.
 */
import type { Endpoint } from "../../endpoint/index.js";
import { readContent } from "../../rules/content/read.js";
import type { EndpointEvent } from "../../rules/events.js";
import type { Address } from "../../rules/types.js";
import { CoalescingTask } from "../../rules/util/coalescing_task.js";
import { KeyedQueue } from "../../rules/util/keyed_queue.js";
import { SEEN, seenKey } from "../../rules/view_keys.js";
import type { InboxCursor, PostReader } from "../posts/reader.js";
import { kindOf } from "../users/rules/judgement.js";
import { type Changes, only } from "./changes.js";
import type { Arrival, ReadMarks } from "./rules/unread.js";

/** The most hashes that are stored for one conversation. */
const SEEN_MAX = 2_048;
/** The newest hashes are always kept, because another tab may know of posts that this one does not. */
const SEEN_KEPT = 8;

/** A delivery without its content. */
export interface Unacknowledged extends Arrival {
  readonly id: string;
  readonly address: Address;
  acknowledge(): Promise<void>;
}

export class Unread {
  readonly #endpoint: Endpoint;
  readonly #reader: PostReader;
  readonly #changes: Changes;
  readonly #reads = new CoalescingTask(() => this.#readInbox());
  /** Each acknowledgment causes a read, and a read may acknowledge. Side by side, those loops would repeat each other's calls. */
  readonly #acknowledgments = new KeyedQueue<Address>();
  #index: InboxIndex;

  constructor(endpoint: Endpoint, reader: PostReader, changes: Changes) {
    this.#endpoint = endpoint;
    this.#reader = reader;
    this.#changes = changes;
    this.#index = new InboxIndex(reader.cursor());
  }

  take(event: EndpointEvent): void {
    if (event.kind === "acknowledgment") this.#remove(event.id);
    if (event.kind === "value" && event.key.startsWith(SEEN))
      this.#changes.report((address) => seenKey(address) === event.key);
    if (event.kind === "missed") this.#index = new InboxIndex(this.#reader.cursor());
  }

  /** Reads the deliveries that have arrived since the last call, and returns those of one conversation. */
  async marksOf(address: Address): Promise<ReadMarks<Unacknowledged>> {
    const index = await this.#reads.run();
    const deliveries = index.of(address);
    const { state, conversationCache, log } = this.#endpoint;
    const seen = await this.#seenIn(address);
    const isDue = deliveries.some(({ hash }) => seen.has(hash));
    // If this fails, the next read tries again. In a Durable Object, which alone has a `conversationCache`, only the `Server` acknowledges.
    if (isDue && !state.connection.isReadOnly && conversationCache === undefined)
      this.#acknowledgments
        .join(address, () => this.#acknowledgeSeen(address))
        .catch(log.onFailure("acknowledging posts"));
    return { deliveries, seen };
  }

  acknowledge(address: Address, deliveries: readonly Unacknowledged[]): Promise<void> {
    return this.#acknowledgments.run(address, () => this.#acknowledge(deliveries));
  }

  /** Marks posts as read that may not be certified yet. */
  async see(address: Address, hashes: readonly string[]): Promise<void> {
    if (hashes.length === 0) return;
    const pending = this.#endpoint.state.posts.filter((post) => post.address === address);
    const index = await this.#reads.run();
    const open = new Set([...pending, ...index.of(address)].map(({ hash }) => hash));
    await this.#endpoint.values.update<string[]>(seenKey(address), (seen = []) => {
      const needed = seen.filter((hash, at) => open.has(hash) || at >= seen.length - SEEN_KEPT);
      return [...new Set([...needed, ...hashes])].slice(-SEEN_MAX);
    });
    this.#changes.report(only(address));
  }

  async #seenIn(address: Address): Promise<ReadonlySet<string>> {
    return new Set(await this.#endpoint.values.get<string[]>(seenKey(address)));
  }

  async #acknowledgeSeen(address: Address): Promise<void> {
    const seen = await this.#seenIn(address);
    await this.#acknowledge(this.#index.of(address).filter(({ hash }) => seen.has(hash)));
  }

  /** One by one, because a tab may have only so many calls open. */
  async #acknowledge(deliveries: readonly Unacknowledged[]): Promise<void> {
    if (deliveries.length === 0) return;
    // After missed events the index is empty until it is read again.
    const index = await this.#reads.run();
    for (const { id, acknowledge } of deliveries) {
      if (!index.has(id)) continue;
      await this.#reader.acknowledge({ acknowledge });
      this.#remove(id);
    }
  }

  #remove(id: string): void {
    const address = this.#index.remove(id);
    if (address !== undefined) this.#changes.report(only(address));
  }

  async #readInbox(): Promise<InboxIndex> {
    const index = this.#index;
    for await (const { id, message, acknowledge } of index.cursor.read()) {
      const { address, author, hash, content } = message;
      index.add({ id, address, author, hash, kind: kindOf(readContent(content)), acknowledge });
    }
    return index;
  }
}

/** The deliveries that have been read from the inbox. */
class InboxIndex {
  readonly cursor: InboxCursor;
  readonly #byAddress = new Map<Address, Map<string, Unacknowledged>>();
  readonly #addresses = new Map<string, Address>();

  constructor(cursor: InboxCursor) {
    this.cursor = cursor;
  }

  has(id: string): boolean {
    return this.#addresses.has(id);
  }

  of(address: Address): Unacknowledged[] {
    return [...(this.#byAddress.get(address)?.values() ?? [])];
  }

  add(delivery: Unacknowledged): void {
    const { id, address } = delivery;
    this.#byAddress.set(address, (this.#byAddress.get(address) ?? new Map()).set(id, delivery));
    this.#addresses.set(id, address);
  }

  /** Returns the delivery's conversation, if the index had it. */
  remove(id: string): Address | undefined {
    const address = this.#addresses.get(id);
    this.#addresses.delete(id);
    if (address !== undefined) this.#byAddress.get(address)?.delete(id);
    return address;
  }
}
