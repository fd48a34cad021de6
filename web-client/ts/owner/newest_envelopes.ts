/**
 * Finds a topic's newest envelopes, which a member that comes back online wants first. The backend can only read
 * forwards from a sequence id, and ids are shared by all topics, so this uses interpolation search to guess an id near
 * the end of the topic. Does no I/O of its own.
 */

/** The number of envelopes that each guess aims to find: about ten posts in a group of four. */
export const NEWEST_WANTED = 96;
/** The maximum number of envelopes requested in one query. */
export const NEWEST_PAGE_MAX = 128;
/** The minimum number of envelopes that ends the search. With fewer, it guesses again. */
const NEWEST_ENOUGH = 32;
export const NEWEST_QUERIES_MAX = 3;
/** The maximum factor by which the id range is widened after a guess finds too few envelopes. */
const WIDENING_MAX = 32;

interface HasSequenceId {
  readonly sequenceId: bigint;
}

/** A function that fetches the topic's first page of envelopes after a sequence id, and reports whether more follow. */
export type FetchPageAfter<Envelope> = (after: bigint) => Promise<{ envelopes: readonly Envelope[]; hasMore: boolean }>;

/** Estimates how many sequence ids `NEWEST_WANTED` envelopes would span if they were as dense as `envelopes`. */
function estimateIdSpan(envelopes: readonly HasSequenceId[]): bigint {
  const ids = (envelopes.at(-1)?.sequenceId ?? 0n) - (envelopes[0]?.sequenceId ?? 0n) + 1n;
  return (ids * BigInt(NEWEST_WANTED)) / BigInt(Math.max(envelopes.length, 1));
}

/**
 * Returns a topic's newest envelopes, oldest first, or an empty array if no guess came close enough. `received` is a
 * run of consecutive envelopes from the topic, and `head` is the sequence id of the topic's newest envelope.
 */
export async function findNewest<Envelope extends HasSequenceId>(
  received: readonly Envelope[],
  head: bigint,
  fetchPage: FetchPageAfter<Envelope>,
): Promise<readonly Envelope[]> {
  /** The most recent run of envelopes known not to reach the end of the topic. */
  let earlier = received;
  let span = estimateIdSpan(earlier);
  let newest: readonly Envelope[] = [];
  for (let queries = 0; queries < NEWEST_QUERIES_MAX && newest.length < NEWEST_ENOUGH; queries += 1) {
    const known = earlier.at(-1)?.sequenceId ?? 0n;
    if (known >= head) return earlier.slice(-NEWEST_PAGE_MAX);
    const after = head - span > known ? head - span : known;
    const { envelopes, hasMore } = await fetchPage(after);
    const joined = after === known ? [...earlier, ...envelopes] : envelopes;
    if (hasMore) {
      earlier = joined;
      span = estimateIdSpan(envelopes.slice(-NEWEST_ENOUGH));
    } else if (after === known) {
      return joined.slice(-NEWEST_PAGE_MAX);
    } else {
      newest = envelopes;
      span *= BigInt(Math.min(Math.floor(NEWEST_WANTED / envelopes.length), WIDENING_MAX));
    }
  }
  return newest;
}
