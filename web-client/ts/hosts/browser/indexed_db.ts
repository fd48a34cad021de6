/**
 * Implements the `Database` interface of `host.ts` on IndexedDB, where a browser keeps an agent's store.
 *
 * No promise wrapper is used. A single callback reads the results, decides what to change and writes it, so a
 * transaction cannot auto-commit between those steps.
 *
 * Each connection runs one transaction at a time. If a worker terminates with two in progress, WebKit can leave one of
 * them open, which blocks every later page (https://bugs.webkit.org/show_bug.cgi?id=324094).
 */
import { ConclaveError, type ErrorCode, storageFullError } from "../../rules/errors.js";
import { describeError } from "../../rules/util/foreign_error.js";
import { isError } from "../../rules/util/type_guards.js";
import { RestartLimit } from "../../rules/util/restart_limit.js";
import { Semaphore } from "../../rules/util/semaphore.js";
import { sleep } from "../../time/timer.js";
import { storageDeniedError } from "./environment.js";
import type { RowChange, Database, TransactionCallback, RowKey, RowLookup, RowRange, TableRow } from "../host.js";

/** How long an upgrade waits for other pages to close the database. Pages running this package close it immediately. */
const BLOCKED_WAIT_MS = 5_000;

const CODES: Readonly<Record<string, ErrorCode>> = {
  QuotaExceededError: "quota-exceeded",
  // Thrown in private windows and when storage is blocked.
  SecurityError: "store-unavailable",
  NotAllowedError: "store-unavailable",
  // The connection was closed, or the database was upgraded, between two of our operations.
  InvalidStateError: "closed",
  VersionError: "closed",
};

/** The open connections, each with a function that aborts its transaction and closes it. */
const connections = new Map<IDBDatabase, () => void>();

/**
 * The fault callback of each store whose lock this page or worker holds. A *fault* is an IndexedDB failure that
 * reconnecting may fix.
 */
const faultListeners = new Map<string, (reason: string) => void>();

/**
 * Returns whether the database `name` is part of `store`. A store's auxiliary databases are named after it, followed by
 * a space and a suffix such as `key` or `files`.
 */
const isDatabaseOfStore = (store: string, name: string): boolean => `${name} `.startsWith(`${store} `);

/**
 * Returns whether `thrown` is an `UnknownError`. Safari fails every request with this error once it has lost its
 * storage process, which can happen while the device sleeps.
 */
const isUnknownError = (thrown: unknown): boolean => isError(thrown) && thrown.name === "UnknownError";

/**
 * Returns whether this frame is denied access to storage. Chromium reports that only as an `UnknownError` from
 * IndexedDB, but it also denies such a frame Web Locks, so those are probed instead.
 */
const isStorageDenied = (): Promise<boolean> =>
  navigator.locks.query().then(
    () => false,
    // Expected: the lock query rejects with a SecurityError, which means that access is denied.
    () => true,
  );

/**
 * Implements `PeerConnector.onFault`, which reports database failures that reconnecting may fix. The caller must hold
 * the store's lock.
 */
export function onFault(store: string, signal: AbortSignal, callback: (reason: string) => boolean): void {
  if (signal.aborted) return;
  faultListeners.set(store, (reason) => callback(reason) && abortConnections(store));
  signal.addEventListener("abort", () => faultListeners.delete(store));
}

function reportFault(name: string, reason: string): void {
  for (const [store, listener] of [...faultListeners]) if (isDatabaseOfStore(store, name)) listener(reason);
}

/**
 * Runs `work`, and retries it a few times if it fails with an `UnknownError`. `work` must open its own connection, and
 * be safe to repeat.
 */
export async function withRetries<T>(work: () => Promise<T>): Promise<T> {
  const limit = new RestartLimit();
  for (;;) {
    try {
      return await work();
    } catch (thrown) {
      if (!(thrown instanceof ConclaveError && isUnknownError(thrown.cause))) throw thrown;
      if (await isStorageDenied()) throw storageDeniedError(thrown.cause);
      const delayMs = limit.recordFailure(Date.now());
      if (delayMs === undefined) throw thrown;
      await sleep(delayMs);
    }
  }
}

/**
 * Synchronously aborts this context's transactions on a store's databases, and closes its connections to them. A
 * suspended page's open transaction would block the next tab to take the store's lock, and an open connection would let
 * the old endpoint write again when the page resumes.
 */
export function abortConnections(store: string): void {
  for (const [{ name }, interrupt] of connections) if (isDatabaseOfStore(store, name)) interrupt();
}

/** Returns whether the browser can store `value` in IndexedDB from this context. Nothing is actually stored. */
export function canStore(value: unknown): Promise<boolean> {
  return new Promise((resolve) => {
    const request = indexedDB.open("conclave-probe");
    request.onupgradeneeded = () => {
      try {
        request.result.createObjectStore("probe").put(value, 0);
      } catch {
        // Expected: `put` throws a DataCloneError, which means that the value cannot be stored.
        resolve(false);
      }
      abort(request.transaction as IDBTransaction);
    };
    request.onsuccess = request.onerror = (event) => {
      event.preventDefault();
      resolve(true);
    };
  });
}

/** Opens an IndexedDB database. Implements `Databases.upgrade` or, if only `name` is passed, `Databases.existing`. */
export function open(
  name: string,
  version?: number,
  tables: readonly string[] = [],
  decide?: TransactionCallback,
): Promise<Database | undefined> {
  return new Promise<Database | undefined>((resolve, reject) => {
    const request = indexedDB.open(name, version);
    let failed: () => void = () => reject(request.error);
    request.onupgradeneeded = () => {
      const database = request.result;
      const transaction = request.transaction as IDBTransaction;
      try {
        const changes = decide?.([]);
        if (changes !== undefined) {
          for (const table of tables) if (!database.objectStoreNames.contains(table)) database.createObjectStore(table);
          failed = () => reject(transaction.error ?? request.error);
          return void writeBatch(transaction, changes, Infinity);
        }
        failed = () => resolve(undefined);
      } catch (thrown) {
        failed = () => reject(thrown);
      }
      abort(transaction);
    };
    let wait: ReturnType<typeof setTimeout> | undefined;
    request.onblocked = () => {
      wait ??= setTimeout(() => {
        // An open request cannot be cancelled, so close the connection if the request succeeds later.
        request.onsuccess = () => request.result.close();
        reject(
          new ConclaveError(
            "store-locked",
            "another page running an older release has this store open: close it and try again",
          ),
        );
      }, BLOCKED_WAIT_MS);
    };
    request.onsuccess = () => {
      clearTimeout(wait);
      resolve(toHostDatabase(request.result));
    };
    request.onerror = (event) => {
      // Without this, Firefox reports a failed open request as an uncaught error.
      event.preventDefault();
      failed();
    };
  }).catch((thrown: unknown) => {
    if (isUnknownError(thrown)) reportFault(name, describeError(thrown));
    return throwStorageError(thrown, name);
  });
}

/** Returns the names of all databases, or `undefined` if the browser cannot list them. */
export async function list(): Promise<string[] | undefined> {
  const all = await indexedDB.databases?.().catch(throwStorageError);
  return all?.map(({ name = "" }) => name);
}

/** Deletes a database, if it exists. Implements `StorageHost.remove`. */
export function remove(name: string): Promise<void> {
  return new Promise<void>((resolve, reject) => {
    const request = indexedDB.deleteDatabase(name);
    request.onsuccess = () => resolve();
    request.onerror = () => reject(request.error);
  }).catch((thrown: unknown) => throwStorageError(thrown, name));
}

/** Returns the change that deletes a range of rows at once. Only the databases of this file accept it. */
export const deletingRange = ({ table, after, end }: RowRange): RowChange =>
  (after ?? end) ? [table, keysBetween(after ?? [], end) as unknown as RowKey] : [table];

/** An array sorts after every number and string, so it serves as an upper bound. */
const keysBetween = (after: RowKey, end?: RowKey): IDBKeyRange => IDBKeyRange.bound(after, end ?? [[]], true, true);

/** How much a transaction writes in one task. A `put` copies its value at once, which blocks the page. */
const BATCH_BYTES = 1 << 20;

function toHostDatabase(database: IDBDatabase): Database {
  const turn = new Semaphore(1);
  const closing = new AbortController();
  let running: { transaction: IDBTransaction; reject: (reason: unknown) => void } | undefined;
  const close = (): void => {
    closing.abort(new ConclaveError("closed", "the database is closed"));
    connections.delete(database);
    database.close();
  };
  connections.set(database, () => {
    close();
    if (running === undefined) return;
    // This has no effect on a transaction that is already committing. Its writes then persist but nothing acts on them,
    // just as after a crash.
    abort(running.transaction);
    running.reject(new ConclaveError("closed", "the page was suspended"));
  });
  database.onclose = () => {
    const reason = "the browser closed the database";
    if (connections.has(database)) reportFault(database.name, reason);
    close();
    wrapped.onLost?.(reason);
  };
  database.onversionchange = () => {
    close();
    wrapped.onLost?.("another page is upgrading or deleting the database");
  };
  const transact: Database["transact"] = (isWrite, tables, lookups, decide) =>
    new Promise<void>((resolve, reject) => {
      const transaction = database.transaction(
        [...tables],
        isWrite ? "readwrite" : "readonly",
        isWrite ? { durability: "strict" } : {},
      );
      running = { transaction, reject };
      transaction.oncomplete = () => resolve();
      transaction.onabort = () =>
        reject(
          transaction.error ?? new ConclaveError("closed", "the transaction was aborted: the database is closing"),
        );
      const reads = lookups.map((lookup) => read(transaction, lookup));
      const writeFrom = (getChanges: () => readonly RowChange[]): void => {
        try {
          const { last, rest } = writeBatch(transaction, getChanges(), BATCH_BYTES);
          if (last && rest.length > 0) last.onsuccess = () => writeFrom(() => rest);
        } catch (thrown) {
          transaction.onabort = () => reject(thrown);
          abort(transaction);
        }
      };
      const finish = (): void => writeFrom(() => decide(reads.map(({ rows }) => rows())) ?? []);
      // A transaction's requests complete in order, so all results are available once the last one succeeds.
      const last = reads.at(-1)?.request;
      if (last === undefined) finish();
      else last.onsuccess = finish;
    }).catch((thrown: unknown) => {
      // A browser may reject or abort a transaction before it reports that it has closed the connection.
      const isLost =
        isUnknownError(thrown) || (isError(thrown) && ["InvalidStateError", "AbortError"].includes(thrown.name));
      if (isLost && connections.has(database)) reportFault(database.name, describeError(thrown));
      return throwStorageError(thrown, database.name);
    });
  const wrapped: Database = {
    version: database.version,
    tables: [...database.objectStoreNames],
    transact: (...request) => turn.run(closing.signal, () => transact(...request).finally(() => (running = undefined))),
    close,
  };
  return wrapped;
}

function read(
  transaction: IDBTransaction,
  [table, kind, key, limit, end]: RowLookup,
): { request: IDBRequest; rows(): TableRow[] } {
  const store = transaction.objectStore(table);
  if (kind === "at") {
    const request = store.get(key as IDBValidKey);
    return { request, rows: () => (request.result === undefined ? [] : [[key, request.result]]) };
  }
  const range = kind === "below" ? IDBKeyRange.bound(key, [...key, []], false, true) : keysBetween(key, end);
  const values = store.getAll(range, limit);
  const keys = store.getAllKeys(range, limit);
  const pair = (found: readonly unknown[]): TableRow[] =>
    keys.result.map((rowKey, index) => [rowKey as RowKey, found[index]]);
  return { request: keys, rows: () => pair(values.result) };
}

/** IndexedDB stores the whole buffer behind a view, so a view of part of one must be copied. */
const withOwnBuffer = (value: unknown): unknown =>
  ArrayBuffer.isView(value) && value.byteLength < value.buffer.byteLength ? (value as Uint8Array).slice() : value;

/**
 * Requests the first of `changes`, up to `bytesMax`, and returns the last request and the remaining changes.
 */
function writeBatch(
  transaction: IDBTransaction,
  changes: readonly RowChange[],
  bytesMax: number,
): { last?: IDBRequest; rest: readonly RowChange[] } {
  let bytes = 0;
  for (const [index, [table, key, value]] of changes.entries()) {
    const store = transaction.objectStore(table);
    if (key === undefined) store.clear();
    else if (value === undefined) store.delete(key as IDBValidKey);
    else {
      const last = store.put(withOwnBuffer(value), key as IDBValidKey);
      bytes += ArrayBuffer.isView(value) ? value.byteLength : 0;
      if (bytes >= bytesMax) return { last, rest: changes.slice(index + 1) };
    }
  }
  return { rest: [] };
}

function abort(transaction: IDBTransaction): void {
  try {
    transaction.abort();
  } catch {
    // Expected: `abort` throws an InvalidStateError if the transaction has already aborted or committed, in which case
    // there is nothing to do.
  }
}

function throwStorageError(cause: unknown, database?: string): never {
  if (cause instanceof ConclaveError) throw cause;
  const code = (isError(cause) && CODES[cause.name]) || "persistence-failed";
  if (code === "quota-exceeded") throw storageFullError(cause);
  const message = describeError(cause) + (database === undefined ? "" : ` (in the database "${database}")`);
  throw new ConclaveError(code, message, { cause });
}
