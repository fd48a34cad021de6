/**
 * The lock that allows only one process at a time to run a store's endpoint. A crash must not leave the store locked,
 * so the lock is an exclusive transaction on a separate, empty SQLite file, which the operating system releases however
 * the process exits.
 *
 * The store's own file is not used for this, because a process loses its locks on a file as soon as any code in the
 * process reads and closes that file.
 */
import type { DatabaseSync } from "node:sqlite";
import { setTimeout } from "node:timers/promises";
import { openPrivateDatabase, storeError } from "./sqlite.js";

const RETRY_MAX_MS = 50;

/**
 * Waits before the next attempt to take a lock. The delay is random because two simultaneous attempts can both fail.
 */
export const retryPause = (): Promise<void> => setTimeout(Math.random() * RETRY_MAX_MS);

/** Keeps held locks from being garbage collected. */
const held = new Set<DatabaseSync>();

/**
 * Tries to lock the store in `file`. Returns a function that releases the lock, or `undefined` if the lock is already
 * held.
 *
 * @throws {@link ConclaveError}
 */
export function tryLock(file: string): (() => void) | undefined {
  let lock: DatabaseSync | undefined;
  const release = (): void => {
    if (lock !== undefined && held.delete(lock)) lock.close();
  };
  try {
    lock = openPrivateDatabase(`${file}.lock`);
    held.add(lock);
    lock.exec("PRAGMA busy_timeout = 0; PRAGMA journal_mode = MEMORY; BEGIN EXCLUSIVE");
    return release;
  } catch (thrown) {
    release();
    const error = storeError(`${file}.lock`, thrown);
    if (error.code === "store-locked") return undefined;
    throw error;
  }
}
