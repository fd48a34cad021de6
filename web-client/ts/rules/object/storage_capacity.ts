/**
 * Storage thresholds for a Durable Object. Cloudflare caps an object's storage, and a full object cannot even finish
 * work in progress, so these thresholds warn the app well in advance and keep some space in reserve. Sizes are in
 * bytes. Does no I/O.
 */
import { ConclaveError } from "../errors.js";
import { DAY_MS } from "../util/time.js";

/** Cloudflare's storage limit for one Durable Object. */
export const QUOTA_BYTES = 10e9;

/**
 * The size at which an object starts rejecting new entries in `Endpoint.values`. The remaining space is reserved for
 * finishing work in progress.
 */
export const NEARLY_FULL_BYTES = 9e9;

/**
 * The size at which the app starts being warned. That leaves it 2 GB of headroom in which to deploy a successor (a new
 * agent with an empty store).
 */
const WARNING_BYTES = 7e9;

/** Returns whether a Durable Object of this size is close to rejecting new entries in `Endpoint.values`. */
export const isNearCapacity = (bytes: number): boolean => bytes >= NEARLY_FULL_BYTES - 0.5e9;

/**
 * Returns when the next daily warning that storage is filling up is due, or `Infinity` if `bytes` is below the warning
 * threshold. Times are in milliseconds since the epoch.
 */
export const nextWarningAt = (bytes: number, reportedAt: number): number =>
  bytes < WARNING_BYTES ? Infinity : reportedAt + DAY_MS;

export function storageWarningError(bytes: number): ConclaveError {
  return new ConclaveError(
    "quota-exceeded",
    `the object holds ${(bytes / 1e9).toFixed(1)} GB and stops accepting new values at ${NEARLY_FULL_BYTES / 1e9} GB: ` +
      "deploy a successor with `previousNames`, which frees this agent's store",
  );
}
