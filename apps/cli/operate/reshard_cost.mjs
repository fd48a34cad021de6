// Calculates what Cloudflare bills for a reshard. Does no I/O.

/**
 * The number of rows that the copy and the clean-up write per stored envelope, measured locally for a reshard from 1 to
 * 4 shards.
 */
const ROWS_PER_ENVELOPE = 5.4;

/**
 * The space that an archived envelope occupies in its shard (tests/bench/README.md, "Growth"). An envelope whose body
 * is not yet archived occupies more.
 */
const ARCHIVED_ENVELOPE_BYTES = 150;

/** Cloudflare's list price for row writes beyond the plan's allowance. */
const DOLLARS_PER_MILLION_ROWS = 1;

/**
 * Estimates how many rows a reshard writes, and their cost in US dollars. Both figures are rounded up.
 *
 * `status` reports sizes but not counts, so this assumes that all envelopes are archived, which yields the highest
 * count. It also assumes the same number of rows per envelope for any shard count, because the clean-up also rewrites
 * the envelopes that do not move.
 * @param {number} bytes The total size of all shards, excluding their archives.
 */
export function estimateReshardCost(bytes) {
  const envelopes = bytes / ARCHIVED_ENVELOPE_BYTES;
  const millionRows = Math.ceil((envelopes * ROWS_PER_ENVELOPE) / 1e6);
  return { millionRows, dollars: millionRows * DOLLARS_PER_MILLION_ROWS };
}
