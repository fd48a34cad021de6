import type { Address, HistoryEntry } from "../types.js";
/** The default number of posts per page. */
export declare const HISTORY_PAGE_DEFAULT = 50;
/** The maximum number of posts per page. */
export declare const HISTORY_PAGE_MAX = 1000;
/** The maximum number of snapshots kept for continuations. Beyond it, the least recently used is released. */
export declare const HISTORY_SNAPSHOTS_MAX = 64;
/** How to read a history. */
export interface HistoryOptions {
  /** Begin after the post with this record hash, or after this many posts. By default at the first post. */
  readonly after?: string | number;
  /** The `next` value of the previous page, to continue in the same snapshot. Cannot be combined with `after`. */
  readonly continuation?: string;
  /** Maximum posts per page: 1 to {@link HISTORY_PAGE_MAX}. The default is {@link HISTORY_PAGE_DEFAULT}. */
  readonly limit?: number;
  /** Cancels the read. */
  readonly signal?: AbortSignal;
}
/** A page of a conversation's posts, in order. */
export interface HistoryPage {
  /** The posts; each was read from the store and verified for this page. */
  readonly entries: readonly HistoryEntry[];
  /** How many posts the snapshot has: those that were certified when the first page was read. */
  readonly total: number;
  /** The `continuation` for the next page; `undefined` on the last page. It can be used more than once. */
  readonly next: string | undefined;
}
/** A position in a history: the number of posts and of re-anchors before it. */
type Place = readonly [records: number, reanchors: number];
/** The header line of a page from the wasm module. */
interface PageHead {
  readonly end: Place;
  readonly head: string | null;
  readonly from: Place;
  readonly next: Place;
}
/** The lines of a page: the members, then records and re-anchors. */
export interface Lines extends PageHead {
  readonly descriptor: string;
  readonly items: readonly string[];
}
/** The end of a history at its first read. A history only grows, so no data has to be copied. */
export interface SnapshotEnd {
  readonly end: Place;
  readonly head: string | null;
}
interface Snapshot extends SnapshotEnd {
  readonly address: Address;
}
/** The snapshots that an endpoint's continuations refer to. */
export declare class Snapshots {
  #private;
  /** Encodes a snapshot id and a position as a continuation. */
  continuation(id: string, place: Place): string;
  hold(snapshot: Snapshot): string;
  /** @throws {@link HistoryError} `invalid-continuation` if it was released or is for another conversation. */
  resume(
    continuation: string,
    address: Address,
  ): {
    id: string;
    snapshot: Snapshot;
    place: Place;
  };
  release(continuation: string): void;
}
/**
 * A read of a conversation's history. Await it to get the first page, or iterate it to get every post, loaded page by
 * page. It reads one snapshot, so posts certified in the meantime appear only in the next read.
 *
 * @example
 * ```ts
 * for await (const post of endpoint.history("agent:bob")) console.log(post.author, post.content);
 *
 * let page = await endpoint.history("agent:bob", { limit: 20 });
 * while (page.next !== undefined) page = await endpoint.history("agent:bob", { continuation: page.next, limit: 20 });
 * ```
 */
export declare class History implements Promise<HistoryPage>, AsyncIterable<HistoryEntry> {
  #private;
  readonly [Symbol.toStringTag] = "History";
  then<A = HistoryPage, B = never>(
    onPage?: ((page: HistoryPage) => A | PromiseLike<A>) | null,
    onError?: ((reason: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B>;
  catch<B = never>(onError?: ((reason: unknown) => B | PromiseLike<B>) | null): Promise<HistoryPage | B>;
  finally(onEnd?: (() => void) | null): Promise<HistoryPage>;
  /** Yields every post of the snapshot. Releases the snapshot when the loop ends or is left early. */
  [Symbol.asyncIterator](): AsyncGenerator<HistoryEntry, undefined, undefined>;
}
export {};
