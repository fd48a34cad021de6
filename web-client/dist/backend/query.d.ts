import type { Limits, StoredEnvelope, Topic } from "./types.js";
/** How to query. */
export interface QueryOptions {
  /** The maximum total number of envelopes. Unlimited by default. */
  readonly limit?: number;
  /** The maximum number of envelopes per page. Defaults to the deployment's maximum. */
  readonly pageSize?: number;
  readonly signal?: AbortSignal;
}
/** Fetches one page of at most `limit` envelopes. */
export type AskPage = (
  queries: readonly {
    topic: Topic;
    after: bigint;
  }[],
  limit: number,
) => Promise<{
  envelopes: readonly StoredEnvelope[];
  hasMore: boolean;
}>;
/**
 * The stored envelopes of topics, in order within each topic. Nothing is fetched until you iterate, and each iteration
 * starts over.
 *
 * @example
 * ```ts
 * for await (const { meta, envelope } of backend.query(topic)) console.log(meta.sequenceId, envelope);
 * ```
 */
export declare class Query implements AsyncIterable<StoredEnvelope> {
  #private;
  /** @hidden */
  constructor(cursors: ReadonlyMap<Topic, bigint>, limits: Limits, options: QueryOptions, ask: AskPage);
  /** Yields the envelopes one by one, and fetches each page when it is needed. */
  [Symbol.asyncIterator](): AsyncGenerator<StoredEnvelope, undefined>;
  /** Yields the envelopes page by page. No page is empty. */
  pages(): AsyncGenerator<readonly StoredEnvelope[], undefined>;
}
