/**
 * Some tasks, such as deleting or inspecting a store, must work even if its endpoint cannot open. The static methods of `Endpoint`
 * call {@link Store} for them, and document each step.
 */
import { checkOpenOptions, type SetupOptions } from "./open_options.js";
import { throwFromCore } from "../../wasm/core_errors.js";
import { ConclaveError, invalidOptions } from "../../rules/errors.js";
import type { Host } from "../../hosts/host.js";
import { checkPassphrase, packStore } from "../../hosts/keys/move.js";
import { readValues } from "../../hosts/keys/tables.js";
import { selectHost } from "../../hosts/select.js";
import { loadStoreCore } from "../../hosts/store_core.js";
import { storeDatabases } from "../../hosts/store_databases.js";
import { readValuesVersion, refusalOf } from "../../owner/values_version.js";
import { baseAddress } from "../../backend/transport/address.js";
import type { Credential } from "../../backend/transport/credential.js";
import type { HttpOptions } from "../../backend/transport/http_options.js";
import { connectTo, fetchIdentifier, identify, storedAddress } from "../../deployment/deployment.js";
import { findLogin, loginOf } from "../../deployment/login.js";
import type { StoreInspection } from "../../wasm/results.js";
import type { UserAddress } from "../../rules/types.js";

/**
 * The options of `Endpoint.open` that apply however the store is selected.
 * @inline
 */
interface StoreAccess extends Pick<SetupOptions, "wasm" | "confirmAddress"> {}

/**
 * Selects a store: by `url` and `name`, by `url` and `user`, by `storageName`, or by its file. With only `url`, it is the store of
 * the user who is logged in. A store in memory needs `store`, and `url` or `storageName`.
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

/** One agent's store, which need not exist. */
export interface Store {
  /** Reports what opening would do. Writes nothing, and takes no lock. */
  inspect(): Promise<StoreInspection>;
  /** Puts back the backup from before a failed migration. */
  restore(): Promise<void>;
  /** Deletes the store, its backup, its kept files and its key. */
  reset(): Promise<void>;
  /** Makes the file of an agent that has moved. */
  moveFile(passphrase: string): Promise<Blob>;
}

/** The store that a caller's options select. Each method finds it anew, which may need a call to the deployment. */
export class SelectedStore implements Store {
  readonly #options: StoreOptions;

  constructor(options: StoreOptions) {
    checkOpenOptions(options);
    this.#options = options;
  }

  async inspect(): Promise<StoreInspection> {
    const [host, name] = await this.#find(identify);
    const refusal = refusalOf(await readValuesVersion(host, name));
    if (refusal !== undefined) return refusal.code;
    const module = await loadStoreCore(host, this.#options.wasm);
    return module.inspect(name).catch(throwFromCore);
  }

  async restore(): Promise<void> {
    const [host, name] = await this.#find(identify);
    const module = await loadStoreCore(host, this.#options.wasm);
    await host.withLock(name, () => module.restore(name).catch(throwFromCore));
  }

  async reset(): Promise<void> {
    // A remembered identifier may be that of an earlier deployment at this address, and deleting its key cannot be undone.
    const [host, name] = await this.#find((_, connection) => fetchIdentifier(connection));
    await this.#requireKnownAddress(host, name);
    await host.withLock(name, async () => {
      for (const database of storeDatabases(name)) await host.remove(database);
      await host.vault(name).destroy();
    });
  }

  async moveFile(passphrase: string): Promise<Blob> {
    checkPassphrase(passphrase);
    return packStore(...(await this.#find(identify)), passphrase);
  }

  /** A server that repeats another deployment's identifier must not select that deployment's store for deletion. */
  async #requireKnownAddress(host: Host, store: string): Promise<void> {
    const { url, confirmAddress } = this.#options as { url: string | URL; confirmAddress?: boolean };
    if (confirmAddress === true || selectHost(this.#options)[1] !== undefined) return;
    // `src/endpoint/addresses.rs` writes this row.
    // Expected: `corrupt`. A damaged store must remain deletable.
    const [row] = (await readValues(host, store, "local", [["addresses"]]).catch(() => undefined)) ?? [];
    const known = row && new TextDecoder().decode(row).split("\n");
    const address = storedAddress(baseAddress(url));
    if (known === undefined || known.includes(address)) return;
    throw new ConclaveError(
      "address-unconfirmed",
      `this agent was opened at ${known.at(-1)}, and never at ${address}. To delete it anyway, pass \`confirmAddress: true\``,
    );
  }

  /** The store's host, and its name there. `identifierOf` is called only if the options select the store by `url`. */
  async #find(identifierOf: typeof identify): Promise<[Host, string]> {
    const [host, named] = selectHost(this.#options);
    if (named !== undefined) return [host, named];
    const { url, name, user, credential, ...http } = this.#options as Extract<StoreOptions, { url: unknown }>;
    if (url === undefined || (name !== undefined && (typeof name !== "string" || user !== undefined)))
      throw invalidOptions("pass a `storageName`, or a `url` with at most one of `name` and `user`");
    const connection = connectTo(url, name === undefined ? credential : undefined, http);
    // A given user need not be logged in: an app may delete the store after signing out.
    const owner = name ?? (await (user === undefined ? findLogin(connection, user) : loginOf(user))).principalId;
    return [host, await host.defaultStore(await identifierOf(host, connection), connection.url, owner)];
  }
}
