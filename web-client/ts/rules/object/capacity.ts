/**
 * Cloudflare limits a Durable Object's storage, and a full object cannot even finish its work. These thresholds warn the app long before,
 * and keep a reserve. Sizes are in bytes. Does no I/O.
 */
import { ConclaveError } from "../errors.js";
import { DAY_MS } from "../util/time.js";

/** The most that an object stores on Cloudflare. */
export const QUOTA_BYTES = 10e9;

/** An object of this size takes no new entries in `Endpoint.values`. The rest of its storage is for finishing the work that has begun. */
export const NEARLY_FULL_BYTES = 9e9;

/** From this size, the app is told. It then has 2 GB left in which to deploy a successor: a new agent with an empty store. */
const FILLING_BYTES = 7e9;

/** Whether the object is about to refuse new values. */
export const isCrowded = (bytes: number): boolean => bytes >= NEARLY_FULL_BYTES - 0.5e9;

/** An object that is filling up says so daily. Times are in milliseconds since the epoch. */
export const reportDueAt = (bytes: number, reportedAt: number): number =>
  bytes < FILLING_BYTES ? Infinity : reportedAt + DAY_MS;

export function fillingUp(bytes: number): ConclaveError {
  return new ConclaveError(
    "quota-exceeded",
    `the object has ${(bytes / 1e9).toFixed(1)} GB, and takes no new values from ${NEARLY_FULL_BYTES / 1e9} GB: ` +
      "deploy a successor with `formerly`, which frees this agent's store",
  );
}
