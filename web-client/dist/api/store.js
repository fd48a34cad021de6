/** Works on a store without opening an endpoint. The static methods of `Endpoint` call {@link Store}, and document each step. */
import { throwFromCore } from "../core_errors.js";
import { OpenError } from "../errors.js";
import { keptDatabase } from "../files/kept.js";
import { checkPassphrase, packStore } from "../host/keys/move.js";
import { readValues } from "../host/keys/tables.js";
import { selectHost } from "../host/select.js";
import { loadStoreCore } from "../host/store_core.js";
import { baseAddress } from "../transport/address.js";
import { connectTo, fetchIdentifier, identify, storedAddress } from "./deployment.js";
import { findLogin, loginOf } from "./login.js";
import { checkOptions } from "./options.js";
/** The store that a caller's options select. Each method finds it anew, which may need a call to the deployment. */
export class SelectedStore {
  #options;
  constructor(options) {
    checkOptions.open(options);
    this.#options = options;
  }
  async inspect() {
    const [host, name] = await this.#find(identify);
    const module = await loadStoreCore(host, this.#options.wasm);
    return module.inspect(name).catch(throwFromCore);
  }
  async restore() {
    const [host, name] = await this.#find(identify);
    const module = await loadStoreCore(host, this.#options.wasm);
    await host.withLock(name, () => module.restore(name).catch(throwFromCore));
  }
  async reset() {
    // A remembered identifier may be that of an earlier deployment at this address, and deleting its key cannot be undone.
    const [host, name] = await this.#find((_, connection) => fetchIdentifier(connection));
    await this.#requireKnownAddress(host, name);
    await host.withLock(name, async () => {
      await host.remove(keptDatabase(name));
      await host.remove(name);
      await host.remove(`${name} backup`);
      await host.vault(name).destroy();
    });
  }
  async moveFile(passphrase) {
    checkPassphrase(passphrase);
    return packStore(...(await this.#find(identify)), passphrase);
  }
  /** A server that repeats another deployment's identifier must not select that deployment's store for deletion. */
  async #requireKnownAddress(host, store) {
    const { url, confirmAddress } = this.#options;
    if (confirmAddress === true || selectHost(this.#options)[1] !== undefined) return;
    // `src/endpoint/addresses.rs` writes this row. A damaged store must remain deletable.
    const [row] = (await readValues(host, store, "local", [["addresses"]]).catch(() => undefined)) ?? [];
    const [known, address] = [row && new TextDecoder().decode(row).split("\n"), storedAddress(baseAddress(url))];
    if (known === undefined || known.includes(address)) return;
    throw new OpenError(
      "address-unconfirmed",
      `this agent was opened at ${known.at(-1)}, and never at ${address}. To delete it anyway, pass \`confirmAddress: true\``,
    );
  }
  /** The store's host, and its name there. `identifierOf` is called only if the options select the store by `url`. */
  async #find(identifierOf) {
    const [host, named] = selectHost(this.#options);
    if (named !== undefined) return [host, named];
    const { url, name, user, credential, ...http } = this.#options;
    if (url === undefined || (name !== undefined && (typeof name !== "string" || user !== undefined)))
      throw new OpenError("invalid-options", "pass a `storageName`, or a `url` with at most one of `name` and `user`");
    const connection = connectTo(url, name === undefined ? credential : undefined, http);
    // A given user need not be logged in: an app may delete the store after signing out.
    const owner = name ?? (await (user === undefined ? findLogin(connection, user) : loginOf(user))).principalId;
    return [host, await host.defaultStore(await identifierOf(host, connection), connection.url, owner)];
  }
}
