/** Times and their lengths in milliseconds, and exponential backoff. */

/** One hour. */
export const HOUR_MS = 3_600_000;
/** One day. */
export const DAY_MS = 86_400_000;

/** The first and the longest wait. */
export interface Backoff {
  readonly first: number;
  readonly longest: number;
}

/** Capped exponential backoff: the delay after `failures` failures in a row, counted from 1. */
export const backoffMs = ({ first, longest }: Backoff, failures: number): number =>
  Math.min(first * 2 ** (failures - 1), longest);
