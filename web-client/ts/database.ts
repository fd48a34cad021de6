/** Opens IndexedDB databases without the wasm module. */
import { StoreError } from "./errors.js";

/**
 * Opens a database, or returns `undefined` if that fails. A missing database is created only if its `table` is given.
 *
 * @throws {@link StoreError} `indexeddb-unavailable`
 */
export function openDatabase(name: string, table?: string): Promise<IDBDatabase | undefined> {
  let request: IDBOpenDBRequest;
  try {
    request = indexedDB.open(name);
  } catch (cause) {
    throw new StoreError("indexeddb-unavailable", "there is no IndexedDB here, or this page may not use it", { cause });
  }
  return new Promise((resolve) => {
    request.onupgradeneeded = () => (table === undefined ? request.transaction?.abort() : request.result.createObjectStore(table));
    request.onsuccess = () => resolve(request.result);
    request.onerror = (event) => {
      // Otherwise Firefox reports the aborted creation as an uncaught error.
      event.preventDefault();
      resolve(undefined);
    };
  });
}

/** Whether a database exists and can be opened. Creates nothing. */
export async function hasDatabase(name: string): Promise<boolean> {
  const database = await openDatabase(name);
  database?.close();
  return database !== undefined;
}

/** Deletes a database, if it exists. */
export function deleteDatabase(name: string): Promise<void> {
  return new Promise((resolve, reject) => {
    const request = indexedDB.deleteDatabase(name);
    request.onsuccess = () => resolve();
    request.onerror = () => reject(new StoreError("persistence", "the database can not be removed", { cause: request.error }));
  });
}
