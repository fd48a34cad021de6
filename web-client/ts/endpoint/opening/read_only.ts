/**
 * Implements the `readOnly` option, which lets an app inspect a store, such as a backup, without modifying it or
 * signing anything in the agent's name. Start at `readOnlyOptions`.
 *
 * The engine runs as usual, but on an in-memory snapshot of the store and with a `fetch` that sends nothing, so nothing
 * that it writes or signs can escape. `ReadOnlyClient` rejects the app's calls that would need to write or sign.
 */
import type { Connection } from "../../backend/transport/connection.js";
import { ConclaveError, invalidOptionsError, signedOutError } from "../../rules/errors.js";
import type { ConnectionEvent } from "../../rules/events.js";
import { parseLogin } from "../../deployment/login.js";
import type { OpeningOptions } from "./open_options.js";
import { filesDatabase } from "../../hosts/store_databases.js";
import type { Database, StorageHost } from "../../hosts/host.js";
import { MemoryDatabase } from "../../hosts/memory_database.js";
import { NO_PEERS } from "../../hosts/noop_peers.js";
import { withDatabase } from "../../hosts/row_access.js";
import { HOST, PASSED_STORE, findStoreOffline } from "../../hosts/select_host.js";
import type { Operation } from "../../services/operations.js";
import { ClientDecorator, type EndpointClient } from "../../tabs/endpoint_client.js";
import type { EndpointSettings } from "../../owner/settings.js";
import { LoginNoteStore } from "../login/login_notes.js";
import { unsealSnapshot } from "../sealing/seal_store.js";

const REASON = "the endpoint is read-only";

/**
 * The operations allowed on a read-only endpoint. All others, including any added later, are rejected. Allowed
 * operations that query the Registry fail as they would offline, and what they record affects only the snapshot.
 */
const READS: readonly Operation[] = [
  "arrivals",
  "waitingFor",
  "clockOffset",
  "contacts",
  "conversations",
  "findSent",
  "history",
  "invitations",
  "isRegistered",
  "listValues",
  "peek",
  "peekPage",
  "principal",
  "readValue",
  "registryKey",
  "safetyNumber",
  "statistics",
  "checkAuthor",
  "checkMembership",
  "conversationStatus",
  "deliveryPosition",
  "deviceOf",
  "devices",
  "findRetired",
  "lastUsedDevice",
  "listUnsent",
  "storedDevices",
  "unsealFile",
  "updateView",
  "userOf",
];

const readOnlyError = (): ConclaveError =>
  new ConclaveError("permission-denied", `${REASON}, so it cannot use the network, sign or change anything`);

/**
 * Returns the options for opening a snapshot of the selected store. Only a sealed store needs a login, so the caller
 * must identify the store with `user` or `name`.
 *
 * @throws `not-found` if the store does not exist, or `sealed`.
 */
export async function readOnlyOptions<Opened>(
  options: OpeningOptions<Opened>,
  connection: Connection,
): Promise<OpeningOptions<Opened>> {
  const { name, user } = options;
  const { url } = connection;
  if (name === undefined && user === undefined) throw invalidOptionsError("`readOnly` needs `user` or `name`");
  const login = name === undefined ? await parseLogin(user) : undefined;
  const owner = name ?? login?.principalId;
  const [host, store] = await findStoreOffline(options, url, String(owner));
  const snapshot = await withDatabase(host.existing(store), async (original) =>
    original.tables.length > 0 ? MemoryDatabase.copyOf(original) : undefined,
  );
  if (snapshot === undefined) throw new ConclaveError("not-found", `no store found for ${user ?? name}`);
  if (login !== undefined) await unsealSnapshot(snapshot, connection, login, options.signal);
  const { registryKey, newDevices, verifyAll, logger, signal, onOpening, wasm } = options;
  const kept = { name, user, registryKey, newDevices, verifyAll, logger, signal, onOpening, wasm };
  const fetch = () => Promise.reject(readOnlyError());
  // Skip the confirmation of a new deployment address. It exists only to keep the agent's signed token from an unknown
  // server, and a read-only endpoint sends nothing.
  return {
    ...kept,
    url,
    fetch,
    confirmAddress: true,
    [HOST]: snapshotHost(host, store, snapshot),
  } as OpeningOptions<Opened>;
}

/**
 * Returns a host that serves `snapshot` as the store. It reads the key and the files of `store` from `host`, but
 * never writes to `host`.
 */
function snapshotHost(host: StorageHost, store: string, snapshot: MemoryDatabase): StorageHost {
  const databases = new Map([[PASSED_STORE, snapshot]]);
  const reject = () => Promise.reject(readOnlyError());
  return {
    peers: () => NO_PEERS,
    withLock: (_store, action) => action(),
    vault: () => ({ unwrap: host.vault(store).unwrap, wrap: reject, destroy: reject }),
    usage: async () => ({ persisted: null, usage: null, quota: null }),
    remove: async (name) => void databases.delete(name),

    async existing(name) {
      if (name !== filesDatabase(PASSED_STORE)) return databases.get(name);
      const files = await host.existing(filesDatabase(store));
      return files && withoutWrites(files);
    },

    async upgrade(name, version, tables, decide) {
      const database = databases.get(name) ?? new MemoryDatabase();
      const changes = decide([]);
      if (changes !== undefined) databases.set(name, database);
      return changes && database.upgrade(version, tables, changes);
    },
  };
}

/** Wraps a database so that writes are discarded, such as the migration of an earlier release's list of files. */
const withoutWrites = (database: Database): Database => ({
  version: database.version,
  tables: database.tables,
  transact: (_isWrite, tables, lookups, decide) =>
    database.transact(false, tables, lookups, (found) => void decide(found)),
  close: () => database.close(),
});

/** A client that forwards read-only calls, rejects all others, and reports the endpoint as permanently offline. */
export class ReadOnlyClient extends ClientDecorator {
  readonly isReadOnly = true;
  readonly #connection: ConnectionEvent = {
    kind: "connection",
    state: "offline",
    since: Date.now(),
    detail: REASON,
    nextAttemptAt: null,
    reason: "read-only",
  };

  override readonly closed: EndpointClient["closed"];

  /** `askedAt` is when the opening began. The client closes if its user has signed out since. */
  constructor(client: EndpointClient, { url, principalId }: EndpointSettings, askedAt: number) {
    super(client);
    let failure: ConclaveError | undefined;
    const close = (): void => {
      failure = signedOutError();
      client.close().catch(client.log.failureHandler("closing the endpoint"));
    };
    const stopWatching =
      principalId === undefined ? undefined : new LoginNoteStore(url, { principalId }).onSignOut(askedAt, close);
    this.closed = client.closed.then((other) => (stopWatching?.(), failure ?? other));
  }

  override readonly call: EndpointClient["call"] = (operation, args, signal) =>
    READS.includes(operation) ? this.inner.call(operation, args, signal) : Promise.reject(readOnlyError());

  override readonly watch: EndpointClient["watch"] = (watcher, logLevels) => {
    return this.inner.watch((events) => {
      const others = events.filter(({ kind }) => kind !== "connection");
      watcher(events[0]?.kind === "begin" ? [...others, this.#connection] : others);
    }, logLevels);
  };
}
