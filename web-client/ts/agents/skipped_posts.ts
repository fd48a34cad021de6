/**
 * `serve` skips the posts of a blocked agent, and of a retired or suspended device. It may later answer another member, or the same one when
 * the block has ended. That reply stands below a post that no handler has seen, and must not claim that post. A skipped post leaves the
 * inbox, and the agent may restart before the reply. So the range of such posts is stored. Start at `SkippedPosts.afterOf`.
 *
 * A conversation has at most one value, which is smaller than one stored post. So the quotas for posts limit these values too.
 */
import { valueKey } from "../conversations/rules/value_key.js";
import type { Endpoint } from "../endpoint/endpoint.js";
import { hasCode } from "../rules/errors.js";
import { SKIPPED } from "../rules/conversation_keys.js";
import type { Address, Message, Post } from "../rules/types.js";
import type { ValueCache } from "../users/value_cache.js";

/** How many posts above the skipped ones are searched for one of another member. */
const POSTS_ABOVE = 8;

/** The positions of the first and the last skipped post. */
interface Range {
  readonly first: number;
  readonly last: number;
}

type PostName = Pick<Post, "author" | "postId">;

export class SkippedPosts {
  readonly #endpoint: Endpoint;
  readonly #values: ValueCache;

  constructor(endpoint: Endpoint, values: ValueCache) {
    this.#endpoint = endpoint;
    this.#values = values;
  }

  /** Call it before the skipped message is acknowledged. */
  async add(address: Address, skipped: PostName): Promise<void> {
    const position = await this.#positionOf(address, skipped).catch((thrown: unknown) => {
      // Expected: the app has deleted the conversation.
      if (!hasCode(thrown, "not-found", "forgotten")) throw thrown;
    });
    if (position === undefined) return;
    await this.#endpoint.values.update<Range>(valueKey(SKIPPED, address), (range) => ({
      first: Math.min(range?.first ?? position, position),
      last: Math.max(range?.last ?? position, position),
    }));
  }

  /** The `after` of a reply: its message, or the last post above the skipped ones. `queued` is the first earlier message that still waits. */
  async afterOf(message: Message, queued: PostName | undefined): Promise<string | null> {
    const { address, hash } = message;
    const range = await this.#values.get<Range>(valueKey(SKIPPED, address));
    const missed = Math.min(range?.first ?? Infinity, queued ? await this.#positionOf(address, queued) : Infinity);
    if (missed === Infinity || missed >= (await this.#positionOf(address, message))) return hash;
    return this.#lastAbove(address, missed);
  }

  /** The stored reply to this message has admitted the skipped posts, unless one lies below the message. */
  async clearAbove(address: Address, answered: PostName): Promise<void> {
    const position = await this.#positionOf(address, answered);
    await this.#endpoint.values.update<Range>(valueKey(SKIPPED, address), (range) =>
      range && range.last > position ? range : undefined,
    );
  }

  async #positionOf(address: Address, { author, postId }: PostName): Promise<number> {
    return (await this.#endpoint.proof(address, postId, { author })).position;
  }

  async #lastAbove(address: Address, position: number): Promise<string | null> {
    if (position === 0) return null;
    const limit = Math.min(position, POSTS_ABOVE);
    const { entries } = await this.#endpoint.history(address, { after: position - limit, limit });
    // To a reader, an own post stands for those above it just as well.
    const last = entries.findLast(({ author }) => author !== this.#endpoint.address) ?? entries.at(-1);
    return last?.hash ?? null;
  }
}
