/**
 * The `StorageHost` for a Durable Object. A `StorageHost` abstracts how a platform stores data and takes locks. This
 * one needs no locks, because the platform runs a single instance of each object, which opens one endpoint at a time.
 */
import { NEARLY_FULL_BYTES, QUOTA_BYTES } from "../../rules/object/storage_capacity.js";
import type { StorageHost } from "../host.js";
import { NO_PEERS } from "../noop_peers.js";
import { PASSED_STORE } from "../select_host.js";
import { storeDatabases } from "../store_databases.js";
import { ObjectDatabase } from "./database.js";
import type { ObjectStorage } from "./storage.js";

/**
 * Creates the host for an agent in a Durable Object. An app can replace an object's agent with a new one, so `prefix`
 * keeps each agent's databases separate from those of its predecessors.
 */
export function createDurableObjectHost(
  storage: ObjectStorage,
  onError: (error: Error) => void,
  prefix = "",
): StorageHost {
  return {
    lazy: { onError },
    valuesQuota: { bytesMax: NEARLY_FULL_BYTES, storeBytes: () => storage.sql.databaseSize },
    describe: () => "this Durable Object",
    peers: () => NO_PEERS,
    withLock: (_store, action) => action(),
    // The seed of the agent's key is not encrypted, because the encryption key would have to be stored right next to
    // it.
    vault: () => ({ wrap: async (seed) => seed, unwrap: async (seed) => seed, destroy: async () => undefined }),
    usage: async () => ({ persisted: true, usage: storage.sql.databaseSize, quota: QUOTA_BYTES }),
    existing: async (name) => ObjectDatabase.existing(storage, prefix + name),
    remove: async (name) => ObjectDatabase.existing(storage, prefix + name)?.remove(),

    async upgrade(name, version, tables, decide) {
      const changes = decide([]);
      return changes && ObjectDatabase.upgrade(storage, prefix + name, { version, tables }, changes);
    },
  };
}

/**
 * Deletes one batch of data from the store with this prefix, so that no single call takes long. Call it repeatedly
 * until it returns `"gone"`.
 */
export function deleteStoreBatch(storage: ObjectStorage, prefix: string): "smaller" | "gone" {
  for (const name of storeDatabases(PASSED_STORE)) {
    const database = ObjectDatabase.existing(storage, prefix + name);
    if (database?.deleteSomeRows()) return "smaller";
    database?.remove();
  }
  return "gone";
}
