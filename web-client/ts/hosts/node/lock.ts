/**
 * Only one process may run a store's endpoint, and a crash must not leave the store locked. So the lock is an exclusive transaction on
 * a second, empty SQLite file. The operating system releases it however the process ends.
 *
 * The store itself is not locked, because a process loses its locks on a file as soon as any of its code reads that file.
 */
import type { DatabaseSync } from "node:sqlite";
import { setTimeout } from "node:timers/promises";
import { openPrivately, storeError } from "./sqlite.js";

const RETRY_MAX_MS = 50;

/** The pause before the next attempt. It is random, because two attempts at once can both fail. */
export const retryPause = (): Promise<void> => setTimeout(Math.random() * RETRY_MAX_MS);

/** Keeps held locks from being garbage collected. */
const held = new Set<DatabaseSync>();

/**
 * Takes the lock of the store in `file` and returns its release function. Returns `undefined` if the lock is taken.
 *
 * @throws {@link ConclaveError}
 */
export function tryLock(file: string): (() => void) | undefined {
  let lock: DatabaseSync | undefined;
  const release = (): void => {
    if (lock !== undefined && held.delete(lock)) lock.close();
  };
  try {
    lock = openPrivately(`${file}.lock`);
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
