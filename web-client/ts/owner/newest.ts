/**
 * A member that returns wants a topic's newest envelopes first, but the backend reads only forwards from a sequence id, and all topics
 * share those ids. So this guesses an id near the topic's end, by interpolation search. It does no I/O of its own.
 */

/** How many envelopes a guess aims at. They hold about ten posts of a group of four. */
export const NEWEST_WANTED = 96;
/** The limit of one query. */
export const NEWEST_PAGE_MAX = 128;
/** With fewer envelopes than this, the search guesses again. */
const ENOUGH = 32;
export const NEWEST_QUERIES_MAX = 3;
/** A guess that has found too few is widened by at most this factor. */
const WIDENING_MAX = 32;

interface Numbered {
  readonly sequenceId: bigint;
}

/** The first envelopes of the topic after an id, and whether more follow. */
export type AskAfter<Envelope> = (after: bigint) => Promise<{ envelopes: readonly Envelope[]; hasMore: boolean }>;

/** How many ids the wanted envelopes take, if they lie as close together as these. */
function spanLike(envelopes: readonly Numbered[]): bigint {
  const ids = (envelopes.at(-1)?.sequenceId ?? 0n) - (envelopes[0]?.sequenceId ?? 0n) + 1n;
  return (ids * BigInt(NEWEST_WANTED)) / BigInt(Math.max(envelopes.length, 1));
}

/**
 * Returns the last envelopes of a topic, oldest first, or none if no guess came near enough. `received` are consecutive envelopes of the
 * topic, and `head` is the id of its last one.
 */
export async function findNewest<Envelope extends Numbered>(
  received: readonly Envelope[],
  head: bigint,
  ask: AskAfter<Envelope>,
): Promise<readonly Envelope[]> {
  /** The latest envelopes that are known not to be the last. */
  let earlier = received;
  let span = spanLike(earlier);
  let newest: readonly Envelope[] = [];
  for (let queries = 0; queries < NEWEST_QUERIES_MAX && newest.length < ENOUGH; queries += 1) {
    const known = earlier.at(-1)?.sequenceId ?? 0n;
    if (known >= head) return earlier.slice(-NEWEST_PAGE_MAX);
    const after = head - span > known ? head - span : known;
    const { envelopes, hasMore } = await ask(after);
    const joined = after === known ? [...earlier, ...envelopes] : envelopes;
    if (hasMore) {
      earlier = joined;
      span = spanLike(envelopes.slice(-ENOUGH));
    } else if (after === known) {
      return joined.slice(-NEWEST_PAGE_MAX);
    } else {
      newest = envelopes;
      span *= BigInt(Math.min(Math.floor(NEWEST_WANTED / envelopes.length), WIDENING_MAX));
    }
  }
  return newest;
}
