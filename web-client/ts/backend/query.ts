/**
 * Pagination for backend queries: fetches each page lazily as the caller iterates (Backend API contract, section 4).
 */
import { ConclaveError } from "../rules/errors.js";
import { CallFailure } from "./transport/status.js";
import { bindMembers } from "../rules/util/proxy.js";
import { splitIntoBatches } from "./calls.js";
import type { Limits, StoredEnvelope, Topic } from "./types.js";

/** An upper bound on the encoded size of a topic and its cursor in a request. */
const QUERY_BYTES_MAX = 64;

/** Options for `Backend.query`. */
export interface QueryOptions {
  /** The maximum total number of envelopes. Unlimited by default. */
  readonly limit?: number;
  /** The maximum number of envelopes per page. Defaults to the deployment's maximum. */
  readonly pageSize?: number;
  readonly signal?: AbortSignal;
}

/** Fetches one page of at most `limit` envelopes. */
export type FetchPage = (
  queries: readonly { topic: Topic; after: bigint }[],
  limit: number,
) => Promise<{ envelopes: readonly StoredEnvelope[]; hasMore: boolean }>;

/**
 * An async iterable over the envelopes stored on a set of topics, in order within each topic. Nothing is fetched until
 * you iterate, and each iteration starts from the beginning.
 *
 * @example
 * ```ts
 * for await (const { meta, envelope } of backend.query(topic)) console.log(meta.sequenceId, envelope);
 * ```
 */
export class Query implements AsyncIterable<StoredEnvelope> {
  readonly #cursors: ReadonlyMap<Topic, bigint>;
  readonly #limits: Limits;
  readonly #options: QueryOptions;
  readonly #fetchPage: FetchPage;

  /** @hidden */
  constructor(cursors: ReadonlyMap<Topic, bigint>, limits: Limits, options: QueryOptions, ask: FetchPage) {
    bindMembers(this);
    this.#cursors = cursors;
    this.#limits = limits;
    this.#options = { ...options };
    this.#fetchPage = ask;
  }

  /** Yields the envelopes one by one, and fetches each page when it is needed. */
  async *[Symbol.asyncIterator](): AsyncGenerator<StoredEnvelope, undefined> {
    for await (const page of this.pages()) yield* page;
  }

  /** Yields the envelopes page by page. No page is empty. */
  async *pages(): AsyncGenerator<readonly StoredEnvelope[], undefined> {
    const { maxQueryTopics, maxQueryLimit, maxRequestBytes } = this.#limits;
    let left = this.#options.limit ?? Infinity;
    let pageSize = Math.min(this.#options.pageSize ?? maxQueryLimit, maxQueryLimit);
    for (const group of splitIntoBatches(
      this.#cursors,
      maxQueryTopics,
      maxRequestBytes - QUERY_BYTES_MAX,
      () => QUERY_BYTES_MAX,
    )) {
      const cursors = new Map(group);
      for (let hasMore = true; hasMore; ) {
        const limit = Math.min(pageSize, left);
        if (limit < 1) return;
        let page: Awaited<ReturnType<FetchPage>>;
        try {
          page = await this.#fetchPage(
            Array.from(cursors, ([topic, after]) => ({ topic, after })),
            limit,
          );
        } catch (thrown) {
          // `out-of-range` means that the response was too large. Retrying with a smaller page is allowed, because that
          // is a different request.
          const code =
            thrown instanceof CallFailure ? thrown.status.code : thrown instanceof ConclaveError && thrown.code;
          if (code !== "out-of-range" || limit === 1) throw thrown;
          pageSize = Math.floor(limit / 2);
          continue;
        }
        const fresh = page.envelopes.filter(({ meta }) => advanceCursor(cursors, meta.topic, meta.sequenceId));
        ({ hasMore } = page);
        if (fresh.length > 0) {
          left -= fresh.length;
          yield fresh;
        } else if (hasMore) {
          throw new ConclaveError(
            "internal",
            "Query failed: the deployment reported more results but returned nothing new.",
          );
        }
      }
    }
  }
}

/** Advances a topic's cursor. Returns false if the envelope is not new, or its topic was not requested. */
function advanceCursor(cursors: Map<Topic, bigint>, topic: Topic, sequenceId: bigint): boolean {
  const at = cursors.get(topic);
  if (at === undefined || sequenceId <= at) return false;
  cursors.set(topic, sequenceId);
  return true;
}
