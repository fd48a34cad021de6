/** Durations in milliseconds, and exponential backoff. */

/** One hour. */
export const HOUR_MS = 3_600_000;
/** One day. */
export const DAY_MS = 86_400_000;

/** The initial and maximum delays of an exponential backoff, in milliseconds. */
export interface Backoff {
  readonly first: number;
  readonly longest: number;
}

/** Returns the capped exponential backoff delay after `failures` consecutive failures, counting from 1. */
export const backoffMs = ({ first, longest }: Backoff, failures: number): number =>
  Math.min(first * 2 ** (failures - 1), longest);
