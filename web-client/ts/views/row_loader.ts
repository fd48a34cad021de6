/**
 * Turns the posts that the store owner serves for a conversation into *rows*, the posts as a page displays them, and
 * asks for the earlier posts that those rows refer to. Start at `RowLoader.read`.
 */
import type { WindowMove } from "../conversations/rules/history_window.js";
import { conversationEndError } from "../conversations/rules/membership.js";
import type { ServedPost } from "../conversations/rules/post_rows.js";
import type { ConversationQuery, ServedConversation } from "../conversations/rules/served.js";
import type { Row } from "../conversations/rules/types.js";
import type { Endpoint } from "../endpoint/endpoint.js";
import { internalsOf } from "../endpoint/internals.js";
import type { Address, HistoryEntry } from "../rules/types.js";
import { forEachYielding } from "../time/yield.js";
import { Replica } from "./replica.js";
import { needsEarlierPosts, withMoreEarlierPosts } from "./rules/earlier_posts.js";
import { RowCache } from "./rules/row_cache.js";

/** The loaded part of a conversation at one point in time. */
export interface LoadedConversation extends ServedConversation {
  readonly rows: readonly Row[];
  /**
   * The posts just before the rows, which were read only because a row refers to one that must be checked or quoted.
   */
  readonly earlier: readonly HistoryEntry[];
  readonly hasOlder: boolean;
  readonly hasNewer: boolean;
  /** Whether retired devices prevent this agent from ever seeing another post certified. */
  readonly isEnded: boolean;
}

export class RowLoader {
  readonly #endpoint: Endpoint;
  readonly #replica: Replica<ConversationQuery, ServedConversation>;
  readonly #rows = new RowCache();

  constructor(endpoint: Endpoint, address: Address, pageSize: number) {
    this.#endpoint = endpoint;
    this.#replica = new Replica<ConversationQuery, ServedConversation>(
      internalsOf(endpoint),
      { kind: "conversation", address, window: undefined, move: "stay", pageSize },
      (query, { window }) => ({ ...query, window, move: "stay" }),
    );
  }

  /** Calls `onChange` whenever `read` may have a new result, until the returned function is called. */
  follow(onChange: () => void): () => void {
    return this.#replica.follow(onChange);
  }

  /**
   * Returns the conversation's rows. With a `move`, the store owner first moves the window and reads it again. A caller
   * that concatenates pages sets `joinsPages`, which loads the preceding posts back to one by a different author, so
   * that the first rows can be checked against the posts that will appear above them. Calls must not overlap.
   */
  async read(move: WindowMove | undefined, joinsPages = false): Promise<LoadedConversation> {
    const replica = this.#replica;
    const stop = replica.follow();
    try {
      let served = (!move && replica.current()) || (await replica.load({ ...replica.query, move: move ?? "stay" }));
      for (;;) {
        const loaded = await this.#buildRows(served);
        const { rows, earlier, posts } = loaded;
        const lacksOtherAuthor = joinsPages && earlier.every(({ author }) => author === posts[earlier.length]?.author);
        const isNeeded = lacksOtherAuthor || needsEarlierPosts(rows, posts.at(-1)?.isPreview === true);
        const window = isNeeded && served.window && withMoreEarlierPosts(served.window, earlier);
        if (!window) return loaded;
        served = await replica.load({ ...replica.query, window, move: "stay" });
      }
    } finally {
      stop();
    }
  }

  async #buildRows(served: ServedConversation): Promise<LoadedConversation> {
    const viewer = this.#endpoint;
    const { posts, members, total, window: { from = 0, start = 0, end = Infinity } = {} } = served;
    const endReason = conversationEndError(members, viewer.address, total)?.message;
    const batches: (readonly Row[])[] = [];
    // Yield periodically: the work per row is bounded, but a stranger can send many texts and quotations that are slow
    // to process.
    const building = this.#rows.buildRows(posts, { viewer, members, start, endReason });
    await forEachYielding(building, internalsOf(viewer).clock.monotonic, (batch) => batches.push(batch));
    const [unchanged = [], ...built] = batches;
    const rows = unchanged.concat(built.flat());
    const earlier = posts.slice(0, start - from) as (ServedPost & HistoryEntry)[];
    return { ...served, rows, earlier, hasOlder: start > 0, hasNewer: end < total, isEnded: endReason !== undefined };
  }
}
