/** The host in a Durable Object. The platform runs one instance of an object, and that opens one endpoint at a time: no lock is needed. */
import { OBJECT_FILE_BYTES_MAX } from "../../rules/content/fields.js";
import type { Host, Peers } from "../host/host.js";
import { ObjectDatabase } from "./database.js";
import type { ObjectStorage } from "./storage.js";

/** The most that an object stores on Cloudflare. */
const QUOTA_BYTES = 10e9;

/** An object of this size takes no new values. The rest of its storage is for ending the open approvals. */
const NEARLY_FULL_BYTES = 9e9;

const nothing = (): void => undefined;

const NO_PEERS: Peers = {
  channel: () => ({ postMessage: nothing, close: nothing }),
  own: async () => nothing,
  enter: async () => nothing,
  onLeft: nothing,
  flush: async () => undefined,
};

export function objectHost(storage: ObjectStorage, onError: (error: Error) => void): Host {
  return {
    lazy: { onError },
    valuesQuota: { bytesMax: NEARLY_FULL_BYTES, storeBytes: () => storage.sql.databaseSize },
    describe: () => "this Durable Object",
    fileBytesMax: OBJECT_FILE_BYTES_MAX,
    peers: () => NO_PEERS,
    withLock: (_store, action) => action(),
    // A wrapping key would have to lie beside the seed.
    vault: () => ({ wrap: async (seed) => seed, unwrap: async (seed) => seed, destroy: async () => undefined }),
    usage: async () => ({ persisted: true, usage: storage.sql.databaseSize, quota: QUOTA_BYTES }),
    existing: async (name) => ObjectDatabase.existing(storage, name),
    remove: async (name) => ObjectDatabase.existing(storage, name)?.remove(),

    async upgrade(name, version, tables, decide) {
      const changes = decide([]);
      return changes && ObjectDatabase.upgrade(storage, name, { version, tables }, changes);
    },
  };
}
