/**
 * Tracks which posts are unread, with an in-memory index of the inbox. A certified plain post is unread until its delivery is
 * acknowledged. Signed messages have a read marker in their thread's record, and their deliveries are acknowledged when it passes them.
 *
 * A person can also read a post before it is certified, when it has no delivery yet. The hashes of such posts are stored, and
 * `source.ts` acknowledges their deliveries when they arrive.
 */
import { partyOf } from "../../rules/addresses.js";
import type { EndpointEvent } from "../../rules/events.js";
import type { Endpoint } from "../../endpoint/index.js";
import { ConclaveError } from "../../rules/errors.js";
import type { Address, AgentAddress } from "../../rules/types.js";
import { CoalescingTask } from "../../rules/util/coalescing_task.js";
import { type ContentReading, readContent } from "../../rules/content/read.js";
import { isPlain } from "../../rules/messages/cursor.js";
import { addressOf } from "../../rules/threads/address.js";
import type { Party, ThreadAddress } from "../../rules/threads/types.js";

const SEEN = "threads/seen";
const SEEN_MAX = 2_048;
/** The newest hashes are always kept: such a post may just have been certified, and its delivery not be read yet. */
const SEEN_KEPT = 32;

/** A delivery without its content. */
export interface Unacknowledged {
  readonly id: string;
  readonly sequence: number;
  readonly address: Address;
  readonly author: AgentAddress;
  readonly hash: string;
  /** `quiet` is for no reader: a thread's signal, or a message that the own user wrote on another device. */
  readonly kind: "plain" | "message" | "hello" | "quiet";
  /** The thread that a message claims to be in. */
  readonly thread: ThreadAddress | undefined;
  acknowledge(): Promise<void>;
}

function meaningOf(address: Address, reading: ContentReading, own: Party): Pick<Unacknowledged, "kind" | "thread"> {
  const { signal, message } = reading;
  if (isPlain(address, reading)) return { kind: "plain", thread: undefined };
  if (message && message.payload.by !== own) return { kind: "message", thread: addressOf(message.payload.thread, own) };
  return { kind: signal?.kind === "hello" ? "hello" : "quiet", thread: undefined };
}

export interface UnreadPosts {
  /** Oldest first. */
  readonly deliveries: readonly Unacknowledged[];
  /** The hashes of the posts that were read before they were certified. */
  readonly seen: ReadonlySet<string>;
}

export class Unread {
  readonly #endpoint: Endpoint;
  readonly #deliveries = new Map<string, Unacknowledged>();
  readonly #reads = new CoalescingTask(() => this.#read());
  #seen: ReadonlySet<string> = new Set();
  #nextSequence = 0;
  #stale: "nothing" | "seen" | "all" = "all";

  constructor(endpoint: Endpoint) {
    this.#endpoint = endpoint;
  }

  take(event: EndpointEvent): void {
    if (event.kind === "acknowledgment") this.#deliveries.delete(event.id);
    else if (event.kind === "missed") this.#stale = "all";
    else if (event.kind === "value" && event.key === SEEN && this.#stale === "nothing") this.#stale = "seen";
  }

  read(): Promise<UnreadPosts> {
    return this.#reads.run();
  }

  /** Acknowledges deliveries one by one, because a tab may have only so many calls open. */
  async acknowledge(deliveries: readonly Unacknowledged[]): Promise<void> {
    for (const { id, acknowledge } of deliveries) {
      if (!this.#deliveries.has(id)) continue;
      await acknowledge().catch((thrown: unknown) => {
        // Another tab came first.
        if (!(thrown instanceof ConclaveError && thrown.code === "not-found")) throw thrown;
      });
      this.#deliveries.delete(id);
    }
  }

  /** Marks posts as read that may not be certified yet. */
  async see(hashes: readonly string[]): Promise<void> {
    if (hashes.length === 0) return;
    await this.#endpoint.values.update<string[]>(SEEN, (seen = []) => {
      const open = new Set([...this.#endpoint.state.posts, ...this.#deliveries.values()].map(({ hash }) => hash));
      const needed = seen.filter((hash, at) => open.has(hash) || at >= seen.length - SEEN_KEPT);
      return [...new Set([...needed, ...hashes])].slice(-SEEN_MAX);
    });
  }

  async #read(): Promise<UnreadPosts> {
    const stale = this.#stale;
    this.#stale = "nothing";
    try {
      if (stale !== "nothing") this.#seen = new Set(await this.#endpoint.values.get<string[]>(SEEN));
    } catch (thrown) {
      this.#stale = "all";
      throw thrown;
    }
    if (stale === "all") {
      this.#deliveries.clear();
      this.#nextSequence = 0;
    }
    for await (const { id, sequence, message, acknowledge } of this.#endpoint.inbox({ from: this.#nextSequence })) {
      const { address, author, hash, content } = message;
      const meaning = meaningOf(address, readContent(content), partyOf(this.#endpoint));
      this.#deliveries.set(id, { id, sequence, address, author, hash, acknowledge, ...meaning });
      this.#nextSequence = sequence + 1;
    }
    return { deliveries: [...this.#deliveries.values()], seen: this.#seen };
  }
}
