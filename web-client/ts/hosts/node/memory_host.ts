/**
 * The `Host` (provider of databases and locks) for `store: ":memory:"`, which writes no files. A store lasts until
 * `deleteStore` or until the process exits, so a reopened agent still has the key that its name was registered with.
 */
import type { PlatformHost } from "../host.js";
import { locked } from "../locked.js";
import { SqliteDatabase } from "./database.js";
import { InMemory } from "./medium.js";
import { MemoryPeers } from "./memory_peers.js";
import { loadSqlite } from "./sqlite.js";

const PREFIX = "memory:";

/** The databases, by name. */
const media = new Map<string, InMemory>();
const peers = new Map<string, MemoryPeers>();
/** The identifier of the deployment that last responded at each URL. */
const identifiers = new Map<string, string>();

function entry<T>(entries: Map<string, T>, name: string, create: () => T): T {
  const found = entries.get(name) ?? create();
  entries.set(name, found);
  return found;
}

const peersOf = (store: string): MemoryPeers => entry(peers, store, () => new MemoryPeers());

export const isInMemory = (name: string): boolean => name.startsWith(PREFIX);

export const memory: PlatformHost = {
  require: loadSqlite,
  namedStore: (storageName) => PREFIX + JSON.stringify([storageName]),
  defaultStore: async (identifier, _url, name) => PREFIX + JSON.stringify([identifier, name]),
  describe: () => "this process's memory, which is lost when the process exits",
  recallIdentifier: async (url) => identifiers.get(url),
  rememberIdentifier: async (url, identifier) => void identifiers.set(url, identifier),
  peers: peersOf,
  vault: () => ({ wrap: async (seed) => seed, unwrap: async (seed) => seed, destroy: async () => undefined }),
  usage: async () => ({ persisted: false, usage: null, quota: null }),

  async existing(name) {
    const medium = media.get(name);
    return medium && SqliteDatabase.existing(medium);
  },

  async upgrade(name, version, tables, decide) {
    const changes = decide([]);
    if (changes === undefined) return undefined;
    const medium = entry(media, name, () => new InMemory());
    return SqliteDatabase.upgrade(medium, version, tables, changes);
  },

  async withLock(store, action, waitMs = 0) {
    const unlock = await peersOf(store).ownWithin(waitMs);
    if (unlock === undefined) throw locked("another endpoint has this in-memory store open: close it first");
    return action().finally(unlock);
  },

  async remove(name) {
    media.get(name)?.remove();
    media.delete(name);
  },
};
