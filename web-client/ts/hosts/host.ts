/**
 * An endpoint runs in browsers, in Node and in Durable Objects, which each store data and take locks in their own way. A *host* hides
 * those differences, and this is its interface. `browser/browser.ts` implements it with IndexedDB and Web Locks, and `node/host.ts` with
 * SQLite files and local sockets. See `docs/decisions/0031-store-in-a-file.md`.
 */
import type { ConclaveError } from "../rules/errors.js";
import type { StorageUseEvent } from "../rules/events.js";

/** A row's key. Numbers sort before strings, and a prefix before a longer key. */
export type Key = readonly (string | number)[];

export type TableRow = readonly [key: Key, value: unknown];

/**
 * A read of at most `limit` rows, in key order: the one `at` a key, those `below` a prefix, or those `after` a key. The last kind
 * stops before the key `end`, if there is one.
 */
export type Lookup = readonly [
  table: string,
  kind: "at" | "below" | "after",
  key: Key,
  limit: number,
  end?: Key | undefined,
];

/** Stores a value; a file takes only bytes. Without a value it deletes the row, and without a key all rows. */
export type Change = readonly [table: string, key?: Key, value?: unknown];

/** Gets the rows of each lookup and returns what to write. `undefined` cancels the transaction. */
export type Decide = (answers: readonly (readonly TableRow[])[]) => readonly Change[] | undefined;

/** An open database of ordered tables. `src/store/connection.rs` is its user. Every failure is a `ConclaveError`. */
export interface Database {
  /** Counts the upgrades. The layout of the rows is recorded in a row. */
  readonly version: number;
  readonly tables: readonly string[];
  /** Called if something else closes the database. */
  onLost?: (reason: string) => void;
  /** Reads, decides and writes in one transaction. The changes are on disk when it resolves. */
  transact(isWrite: boolean, tables: readonly string[], lookups: readonly Lookup[], decide: Decide): Promise<void>;
  /** Reads without waiting. An endpoint on a database that can do so loads its conversations on demand. */
  readNow?(lookups: readonly Lookup[]): readonly (readonly TableRow[])[];
  /** A running transaction finishes. One that still waits for its turn fails with `closed`. */
  close(): void;
}

export interface Databases {
  /** Opens a database. Resolves with `undefined`, and creates nothing, if there is none. */
  existing(name: string): Promise<Database | undefined>;
  /** Creates or upgrades a database, adds the missing tables and writes, all in one transaction. */
  upgrade(name: string, version: number, tables: readonly string[], decide: Decide): Promise<Database | undefined>;
}

/** Carries messages between the users of a store. A sender does not get its own messages. */
export interface Channel {
  postMessage(message: object): void;
  close(): void;
}

/**
 * Connects one user of a store to the others. A user is called a *tab*, also if it is a worker or a process. The tab that holds the store's
 * lock is the *owner*: it runs the agent, and the other tabs send it their calls.
 */
export interface Peers {
  /** Opens the channel between a tab and the owner. Without a tab, opens the channel of the whole store. */
  channel(tab: string | undefined, onMessage: (message: unknown) => void): Channel;
  /** Waits for the store's lock and returns its release function. Calls `onCutOff` if messages may have been lost meanwhile. */
  own(signal: AbortSignal, onCutOff: () => void): Promise<() => void>;
  /**
   * Calls `callback` until the signal aborts, whenever this context's databases of the store fail in a way that a new connection may
   * mend. It runs before the failure is reported. If it returns true, all those connections are closed at once.
   */
  onFault?(signal: AbortSignal, callback: (reason: string) => boolean): void;
  /** Marks this tab as alive until the returned function is called, or until the tab dies. */
  enter(tab: string, signal: AbortSignal): Promise<() => void>;
  /** Tells the owner when a tab is no longer alive, unless the signal aborts first. */
  onLeft(tab: string, signal: AbortSignal, callback: () => void): void;
  /** Resolves when every tab that has already died has been detected. */
  flush(): Promise<unknown>;
}

/** Keeps stores, and connects their users. A caller can pass its own; see `HOST` in `select.ts`. */
export interface Host extends Databases {
  /**
   * Present if its databases have `readNow`, so that conversations are loaded on demand. `onError` learns of each conversation that is
   * quarantined because it is damaged, and of the limit on subscriptions.
   */
  readonly lazy?: { onError(error: ConclaveError): void };
  /** In place of the default quota, the small JSON values that an app keeps in the store may grow until the whole store has `bytesMax`. */
  readonly valuesQuota?: { readonly bytesMax: number; readonly storeBytes: () => number };
  /** Where a store is, in words for an error message. */
  describe?(store: string): string;
  /** The absolute path of a store that is a file. */
  pathOf?(store: string): string;
  /** Set if the host has little memory. It then transfers one file at a time, of at most this many bytes. */
  readonly fileBytesMax?: number;
  peers(store: string): Peers;
  /** Runs an action with the store's lock held. Throws `store-locked` if another tab still holds it after `waitMs`, by default 0. */
  withLock<T>(store: string, action: () => Promise<T>, waitMs?: number): Promise<T>;
  /** Encrypts the seed of the agent's key for this store, if the host can. */
  vault(store: string): SeedVault;
  /** Deletes a database, if it exists. */
  remove(name: string): Promise<void>;
  usage(store: string): Promise<Pick<StorageUseEvent, "persisted" | "usage" | "quota">>;
}

/** The host of a whole page or process. It has many stores, and finds an agent's by its name. */
export interface PlatformHost extends Host {
  /** @throws {@link ConclaveError} if the platform lacks a feature. */
  require(): void;
  /** The store that the option `storageName` selects. */
  namedStore(storageName: string): string;
  /** The default store of an agent at the deployment with this identifier. */
  defaultStore(identifier: string, url: string, name: string): Promise<string>;
  /**
   * A default store that can be created before the identifier is known, if the host has no agent of this name at any
   * deployment. `defaultStore` finds it by the identifier that is later remembered under the store's name.
   */
  firstStore?(url: string, name: string): Promise<string | undefined>;
  /** The identifier of the deployment that last answered at `url`, to find a store offline. */
  recallIdentifier(url: string): Promise<string | undefined>;
  /** If this fails, the agent cannot be opened offline next time. */
  rememberIdentifier(url: string, identifier: string): Promise<void>;
}

/** A host whose stores are files. */
export interface FileHost extends PlatformHost {
  /** The store that the option `store` selects. */
  storeAt(path: string | URL): string;
  isFile(name: string): boolean;
  /** The host that `store: ":memory:"` selects. */
  readonly memory: PlatformHost;
  isInMemory(name: string): boolean;
}

/**
 * Converts a seed to the form in which one store keeps it. Both forms are base64url. A host that protects the whole store in
 * another way may return both unchanged. The caller must hold the store's lock.
 */
export interface SeedVault {
  /** Returns the form to store. Everything that `unwrap` needs is durable by then. */
  wrap(seed: string): Promise<string>;
  /** Returns the seed, or `undefined` if its wrapping key is gone. */
  unwrap(stored: string): Promise<string | undefined>;
  /** Deletes the wrapping key. */
  destroy(): Promise<void>;
}

/** The most tabs one owner serves. */
export const TABS_MAX = 256;
