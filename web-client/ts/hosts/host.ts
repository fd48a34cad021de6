/**
 * The interface of a *host*, which hides how a platform stores data and takes locks, so that the same endpoint runs in
 * browsers, Node and Durable Objects. `browser/browser.ts` implements it with IndexedDB and Web Locks, and
 * `node/host.ts` with SQLite files and local sockets. See `docs/decisions/0049-runtimes-and-bundlers.md`.
 */
import type { ConclaveError } from "../rules/errors.js";
import type { StorageUseEvent } from "../rules/events.js";

/**
 * A row's key, compared element by element. Numbers sort before strings, and a key sorts before any longer key that it
 * is a prefix of.
 */
export type RowKey = readonly (string | number)[];

export type TableRow = readonly [key: RowKey, value: unknown];

/** The rows of a table between two keys, both exclusive. A missing key stands for that end of the table. */
export interface RowRange {
  readonly table: string;
  readonly after?: RowKey;
  readonly end?: RowKey;
}

/**
 * A query for up to `limit` rows of a table, in key order. `at` reads the row with exactly that key, `below` the rows
 * whose keys have it as a prefix, and `after` the rows that follow it, up to but excluding `end` if given.
 */
export type RowLookup = readonly [
  table: string,
  kind: "at" | "below" | "after",
  key: RowKey,
  limit: number,
  end?: RowKey | undefined,
];

/**
 * One write to a table. It stores `value` under `key`, deletes the row if `value` is omitted, or clears the table if
 * `key` is omitted. File-backed databases accept only bytes as values.
 */
export type RowChange = readonly [table: string, key?: RowKey, value?: unknown];

/**
 * A transaction callback that receives the rows found by each lookup and returns the changes to write, or `undefined`
 * to abort the transaction.
 */
export type TransactionCallback = (results: readonly (readonly TableRow[])[]) => readonly RowChange[] | undefined;

/**
 * An open database of ordered key-value tables, as used by `src/store/connection.rs`. Every failure is a
 * `ConclaveError`.
 */
export interface Database {
  /**
   * A counter that increases with each upgrade of the database. It does not identify the row format, which is recorded
   * in a row of its own.
   */
  readonly version: number;
  readonly tables: readonly string[];
  /** Called if the database is closed by anything other than `close`. */
  onLost?: (reason: string) => void;
  /**
   * Runs `lookups`, passes the results to `decide` and writes the changes that it returns, all in one transaction.
   * Resolves once the changes are on disk.
   */
  transact(
    isWrite: boolean,
    tables: readonly string[],
    lookups: readonly RowLookup[],
    decide: TransactionCallback,
  ): Promise<void>;
  /** Runs `lookups` synchronously. If a database supports this, its endpoint loads conversations on demand. */
  readNow?(lookups: readonly RowLookup[]): readonly (readonly TableRow[])[];
  /** Closes the database. A running transaction is allowed to finish, but queued transactions fail with `closed`. */
  close(): void;
}

export interface Databases {
  /** Opens an existing database. If it does not exist, resolves with `undefined` without creating it. */
  existing(name: string): Promise<Database | undefined>;
  /**
   * Creates or upgrades a database, adds any missing tables and writes the changes that `decide` returns, all in one
   * transaction.
   */
  upgrade(
    name: string,
    version: number,
    tables: readonly string[],
    decide: TransactionCallback,
  ): Promise<Database | undefined>;
}

/**
 * A message channel between the tabs, workers or processes that share a store. Senders do not receive their own
 * messages.
 */
export interface Channel {
  postMessage(message: object): void;
  close(): void;
}

/**
 * Connects one client of a store to the store's other clients. Each client is called a *tab*, even if it is a worker or
 * a process. The tab that holds the store's lock is the *store owner*: it runs the agent, and the other tabs forward
 * their calls to it.
 */
export interface PeerConnector {
  /**
   * Opens the channel between `tab` and the store owner, or the store-wide broadcast channel if `tab` is `undefined`.
   */
  channel(tab: string | undefined, onMessage: (message: unknown) => void): Channel;
  /**
   * Waits for the store's lock and resolves with a function that releases it. Calls `onCutOff` whenever messages may
   * have been lost during the wait.
   *
   * If `onLost` is given, the host may let another tab take the store while this one is unresponsive. This tab's
   * transactions then fail, and `onLost` is called before the first failure is reported.
   */
  acquireOwnership(signal: AbortSignal, onCutOff: () => void, onLost?: () => void): Promise<() => void>;
  /**
   * Calls `callback` whenever one of this page's or worker's connections to the store's databases fails in a way that
   * reconnecting might fix, until `signal` aborts. The callback runs before the failure is reported. If it returns
   * true, all of those connections are closed immediately.
   */
  onFault?(signal: AbortSignal, callback: (reason: string) => boolean): void;
  /** Marks this tab as alive until the returned function is called, or until the tab dies. */
  markAlive(tab: string, signal: AbortSignal): Promise<() => void>;
  /** Calls `callback` when `tab` has left or died, unless `signal` aborts first. Used by the store owner. */
  onTabLeft(tab: string, signal: AbortSignal, callback: () => void): void;
  /** Resolves once every tab that died before this call has been detected as dead. */
  waitForDeadTabDetection(): Promise<unknown>;
}

/**
 * A platform's provider of storage, locks and channels for stores. A caller can supply its own; see `HOST` in
 * `select_host.ts`.
 */
export interface StorageHost extends Databases {
  /**
   * Present if the host's databases implement `readNow`, in which case conversations are loaded on demand. `onError` is
   * called when a damaged conversation is quarantined, and when the limit on push subscriptions is reached.
   */
  readonly lazy?: { onError(error: ConclaveError): void };
  /**
   * Overrides the default quota for the small JSON values that an app keeps in the store: they may grow until the whole
   * store, as measured by `storeBytes`, reaches `bytesMax`.
   */
  readonly valuesQuota?: { readonly bytesMax: number; readonly storeBytes: () => number };
  /** Describes a store's location, for use in an error message. */
  describe?(store: string): string;
  /** Returns the absolute path of a file-backed store. */
  storePath?(store: string): string;
  peers(store: string): PeerConnector;
  /**
   * Checks that the engine in this page or worker has not lost `store` to another tab, and rejects with `closed` if it
   * has. Returns `undefined` if there is no engine that could lose it. Transactions need no such check.
   */
  confirmOwnership?(store: string): Promise<void> | undefined;
  /**
   * Runs `action` while holding the store's lock. Throws `store-locked` if another tab still holds the lock after
   * `waitMs` (0 by default).
   */
  withLock<T>(store: string, action: () => Promise<T>, waitMs?: number): Promise<T>;
  /**
   * Like `withLock`, but first sends `request` to the store's tabs and gives them time to leave. Only browsers have it,
   * because a user expects all tabs to act as one app, whereas another process is a separate program.
   */
  withLockForDeletion?(store: string, remove: () => Promise<void>, request: object): Promise<void>;
  /** Returns the vault that encrypts the seed of the agent's key in this store, on hosts that support encrypting it. */
  vault(store: string): SeedVault;
  /** Deletes a database, if it exists. */
  remove(name: string): Promise<void>;
  usage(store: string): Promise<Pick<StorageUseEvent, "persisted" | "usage" | "quota">>;
}

/**
 * The host shared by a whole page or process. It manages many stores, and can find an agent's store from the agent's
 * name.
 */
export interface PlatformStorageHost extends StorageHost {
  /**
   * Checks that the platform has the features that this host needs.
   *
   * @throws {@link ConclaveError} if a feature is missing.
   */
  checkSupport(): void;
  /** Returns the store selected by the `storageName` option. */
  namedStore(storageName: string): string;
  /** Returns the default store of the agent `name` on the deployment identified by `identifier`. */
  defaultStore(identifier: string, url: string, name: string): Promise<string>;
  /**
   * Returns a default store that can be created before the deployment's identifier is known, or `undefined` unless the
   * host is known to have no agent with this name on any deployment. The identifier is later remembered under the
   * store's name, which is how `defaultStore` finds the store again.
   */
  defaultStoreIfFirstUse?(url: string, name: string): Promise<string | undefined>;
  /**
   * Returns the identifier of the deployment that last responded at `url`, so that a store can be found while offline.
   */
  loadIdentifier(url: string): Promise<string | undefined>;
  /**
   * Persists the identifier of the deployment at `url` for `loadIdentifier`. If this fails, the agent cannot be
   * opened offline next time.
   */
  saveIdentifier(url: string, identifier: string): Promise<void>;
}

/** A host whose stores are files. */
export interface FileStorageHost extends PlatformStorageHost {
  /** Returns the store for a path given in the `store` option. */
  storeAt(path: string | URL): string;
  isFile(name: string): boolean;
  /** The host that `store: ":memory:"` selects. */
  readonly memory: PlatformStorageHost;
  isInMemory(name: string): boolean;
}

/**
 * Converts the seed of an agent's key to and from the form in which a store keeps it. Both forms are base64url. A host
 * that protects the whole store by other means may leave the seed unchanged. The caller must hold the store's lock.
 */
export interface SeedVault {
  /** Returns the seed in the form to be stored. Everything that `unwrap` needs is durable by the time this resolves. */
  wrap(seed: string): Promise<string>;
  /** Recovers the seed from its stored form, or returns `undefined` if the wrapping key has been lost. */
  unwrap(stored: string): Promise<string | undefined>;
  /** Deletes the wrapping key. */
  destroy(): Promise<void>;
}

/** The maximum number of tabs that one store owner serves. */
export const TABS_MAX = 256;
