/**
 * Operations on a store that must work even if its endpoint cannot open, such as deleting or inspecting it. The static
 * methods of `Endpoint` delegate to {@link StoreMaintenance}, and document each operation.
 */
import { checkOpenOptions, type SetupOptions } from "./open_options.js";
import { throwDeserialized } from "../../wasm/core_errors.js";
import { ConclaveError, invalidOptionsError } from "../../rules/errors.js";
import type { StorageHost } from "../../hosts/host.js";
import { checkPassphrase, packStore } from "../../hosts/keys/store_transfer.js";
import { readValues } from "../../hosts/keys/database_copy.js";
import { selectHost } from "../../hosts/select_host.js";
import { loadStoreCore } from "../../hosts/load_core.js";
import { storeDatabases } from "../../hosts/store_databases.js";
import { readValuesVersion, findVersionRejection } from "../../owner/key_value_schema_version.js";
import { isSealed, sealedError } from "../../owner/sealing_rows.js";
import { normalizeBaseUrl } from "../../backend/transport/base_url.js";
import type { Credential } from "../../backend/transport/credential.js";
import type { HttpOptions } from "../../backend/transport/http_options.js";
import { connectTo, fetchIdentifier, resolveIdentifier, normalizeDeploymentUrl } from "../../deployment/deployment.js";
import { fetchLogin, parseLogin } from "../../deployment/login.js";
import { withVersion } from "../../tabs/protocol.js";
import type { StoreInspection } from "../../wasm/result_types.js";
import type { UserAddress } from "../../rules/types.js";

/**
 * The options of `Endpoint.open` that apply regardless of how the store is selected.
 * @inline
 */
interface StoreAccess extends Pick<SetupOptions, "wasm" | "confirmAddress"> {}

/**
 * Selects a store by `url` and `name`, by `url` and `user`, by `storageName`, or by its file path. `url` alone selects
 * the store of the logged-in user. An in-memory store requires `store` together with `url` or `storageName`.
 */
export type StoreOptions = StoreAccess &
  (
    | (HttpOptions & {
        readonly name?: string;
        readonly user?: UserAddress | undefined;
        readonly url: string | URL;
        readonly credential?: Credential;
        readonly storageName?: undefined;
      })
    | { readonly storageName: string }
    | { readonly store: string | URL }
  );

/** A handle to one agent's store, which may not exist. */
export interface StoreMaintenance {
  /** Reports what opening the store would do, without writing anything or taking a lock. */
  inspect(): Promise<StoreInspection>;
  /** Undoes a failed migration, using the backup that was taken before it. */
  rollBackMigration(): Promise<void>;
  /** Deletes the store, its backup, its cached files and its key. */
  deleteStore(): Promise<void>;
  /** Creates the encrypted transfer file of an agent that `Endpoint.transferOut` has already disabled in this store. */
  recreateTransferFile(passphrase: string): Promise<Blob>;
}

/**
 * Deletes a store with its backup, cached files and key. Fails with `store-locked` if the store is in use, except that
 * browser tabs which run the agent named `evicted` are asked to leave.
 */
export function removeStore(host: StorageHost, name: string, evicted?: string): Promise<void> {
  const remove = async (): Promise<void> => {
    for (const database of storeDatabases(name)) await host.remove(database);
    await host.vault(name).destroy();
  };
  if (evicted === undefined || host.withLockForDeletion === undefined) return host.withLock(name, remove);
  return host.withLockForDeletion(name, remove, withVersion({ kind: "deleting", name: evicted }));
}

/**
 * The store selected by a caller's options. Each method locates the store again, which may require a request to the
 * deployment.
 */
export class SelectedStore implements StoreMaintenance {
  readonly #options: StoreOptions;

  constructor(options: StoreOptions) {
    checkOpenOptions(options);
    this.#options = options;
  }

  async inspect(): Promise<StoreInspection> {
    const [host, name] = await this.#locateStore(resolveIdentifier);
    const rejection = findVersionRejection(await readValuesVersion(host, name));
    if (rejection !== undefined) return rejection.code;
    const module = await loadStoreCore(host, this.#options.wasm);
    return module.inspect(name).catch(throwDeserialized);
  }

  async rollBackMigration(): Promise<void> {
    const [host, name] = await this.#locateStore(resolveIdentifier);
    const module = await loadStoreCore(host, this.#options.wasm);
    await host.withLock(name, async () => {
      if (await isSealed(host, name)) throw sealedError();
      await module.rollBackMigration(name).catch(throwDeserialized);
    });
  }

  /** See {@link removeStore} for `evicted`. */
  async deleteStore(evicted?: string): Promise<void> {
    // Fetch the deployment's identifier afresh. A cached one may belong to an earlier deployment at this address, and
    // deleting the wrong store's key cannot be undone.
    const [host, name] = await this.#locateStore((_, connection) => fetchIdentifier(connection));
    await this.#requireKnownAddress(host, name);
    await removeStore(host, name, evicted);
  }

  async recreateTransferFile(passphrase: string): Promise<Blob> {
    checkPassphrase(passphrase);
    return packStore(...(await this.#locateStore(resolveIdentifier)), passphrase);
  }

  /**
   * Throws `address-unconfirmed` if the store was selected by a `url` at which it has never been opened, unless
   * `confirmAddress` is set or the store has no readable list of addresses. Without this check, a server could have
   * another deployment's store deleted by claiming that deployment's identifier.
   */
  async #requireKnownAddress(host: StorageHost, store: string): Promise<void> {
    const { url, confirmAddress } = this.#options as { url: string | URL; confirmAddress?: boolean };
    if (confirmAddress === true || selectHost(this.#options)[1] !== undefined) return;
    // Read the deployment addresses at which this store has been opened. `src/endpoint/server_addresses.rs` writes this
    // row.
    // Expected: the read fails with `corrupt` if the store is damaged, and such a store must remain deletable.
    const [row] = (await readValues(host, store, "local", [["addresses"]]).catch(() => undefined)) ?? [];
    const known = row && new TextDecoder().decode(row).split("\n");
    const address = normalizeDeploymentUrl(normalizeBaseUrl(url));
    if (known === undefined || known.includes(address)) return;
    throw new ConclaveError(
      "address-unconfirmed",
      `this agent was opened at ${known.at(-1)}, but never at ${address}. To delete it anyway, pass \`confirmAddress: true\``,
    );
  }

  /**
   * Returns the store's host and the store's name on that host. `getIdentifier` is called only if the options select
   * the store by `url`.
   */
  async #locateStore(getIdentifier: typeof resolveIdentifier): Promise<[StorageHost, string]> {
    const [host, named] = selectHost(this.#options);
    if (named !== undefined) return [host, named];
    const { url, name, user, credential, ...http } = this.#options as Extract<StoreOptions, { url: unknown }>;
    if (url === undefined || (name !== undefined && (typeof name !== "string" || user !== undefined)))
      throw invalidOptionsError("pass a `storageName`, or a `url` with at most one of `name` and `user`");
    const connection = connectTo(url, name === undefined ? credential : undefined, http);
    // An explicitly given user need not be logged in, because an app may delete the store after signing out.
    const owner = name ?? (await (user === undefined ? fetchLogin(connection) : parseLogin(user))).principalId;
    return [host, await host.defaultStore(await getIdentifier(host, connection), connection.url, owner)];
  }
}
