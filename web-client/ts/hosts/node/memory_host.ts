/**
 * The `StorageHost` (provider of databases and locks) for `store: ":memory:"`, which writes no files. A store lasts
 * until `deleteStore` or until the process exits, so a reopened agent still has the key that its name was registered
 * with.
 */
import type { PlatformStorageHost } from "../host.js";
import { storeLockedError } from "../locked_error.js";
import { SqliteDatabase } from "./database.js";
import { MemoryBacking } from "./sqlite_backing.js";
import { MemoryPeers } from "./memory_peers.js";
import { loadSqlite } from "./sqlite.js";

const PREFIX = "memory:";

/** The databases, by name. */
const backings = new Map<string, MemoryBacking>();
const peers = new Map<string, MemoryPeers>();
/** The identifier of the deployment that last responded at each URL. */
const identifiers = new Map<string, string>();

function getOrCreate<T>(entries: Map<string, T>, name: string, create: () => T): T {
  const found = entries.get(name) ?? create();
  entries.set(name, found);
  return found;
}

const getPeers = (store: string): MemoryPeers => getOrCreate(peers, store, () => new MemoryPeers());

export const isInMemory = (name: string): boolean => name.startsWith(PREFIX);

export const memory: PlatformStorageHost = {
  checkSupport: loadSqlite,
  namedStore: (storageName) => PREFIX + JSON.stringify([storageName]),
  defaultStore: async (identifier, _url, name) => PREFIX + JSON.stringify([identifier, name]),
  describe: () => "this process's memory, which is lost when the process exits",
  loadIdentifier: async (url) => identifiers.get(url),
  saveIdentifier: async (url, identifier) => void identifiers.set(url, identifier),
  peers: getPeers,
  vault: () => ({ wrap: async (seed) => seed, unwrap: async (seed) => seed, destroy: async () => undefined }),
  usage: async () => ({ persisted: false, usage: null, quota: null }),

  async existing(name) {
    const backing = backings.get(name);
    return backing && SqliteDatabase.existing(backing);
  },

  async upgrade(name, version, tables, decide) {
    const changes = decide([]);
    if (changes === undefined) return undefined;
    const backing = getOrCreate(backings, name, () => new MemoryBacking());
    return SqliteDatabase.upgrade(backing, version, tables, changes);
  },

  async withLock(store, action, waitMs = 0) {
    const unlock = await getPeers(store).tryAcquireOwnership(waitMs);
    if (unlock === undefined) throw storeLockedError("another endpoint has this in-memory store open: close it first");
    return action().finally(unlock);
  },

  async remove(name) {
    backings.get(name)?.remove();
    backings.delete(name);
  },
};
