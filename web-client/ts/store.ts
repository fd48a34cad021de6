import { loadCore } from "./core.js";
import { deleteDatabase, hasDatabase } from "./database.js";
import { connectTo, fetchIdentifier, identify } from "./deployment.js";
import { OpenError, throwFromCore } from "./errors.js";
import { seedVault } from "./keys/seed_vault.js";
import { withStoreLock } from "./tabs/lock.js";
import type { Connection } from "./transport/connection.js";
import type { HttpOptions } from "./transport/http_options.js";
import type { EndpointOptions } from "./types.js";

/** Selects a store, either by deployment URL and agent name or by `storageName`. */
export type StoreOptions = Pick<EndpointOptions, "wasm"> &
  (
    | (HttpOptions & { readonly url: string | URL; readonly name: string; readonly storageName?: undefined })
    | { readonly storageName: string }
  );

/** What opening a store would do. */
export type StoreInspection =
  /** Create the store, because it does not exist. */
  | "create"
  /** Open it as it is. */
  | "reopen"
  /** Back it up and migrate it to this release's layout. */
  | "migrate"
  /** Fail with this code and leave the store unchanged. */
  | "newer-schema"
  | "pre-reset"
  | "incompatible"
  | "moved"
  | "store-evicted"
  | "store-rolled-back";

/** The default name of an agent's database at the deployment with this identifier. */
export async function storeName(identifier: string, url: string, name: string): Promise<string> {
  const current = `conclave ${identifier} ${name}`;
  // Older releases named a store after the address. Ignoring such a store would silently create a second agent.
  const older = `conclave ${url} ${name}`;
  return !(await hasDatabase(current)) && (await hasDatabase(older)) ? older : current;
}

/** The name of the selected store. */
export async function nameOf(options: StoreOptions, identifierOf: (connection: Connection) => Promise<string> = identify): Promise<string> {
  if (typeof options.storageName === "string") return options.storageName;
  const { url, name, ...http } = options as HttpOptions & { url: string | URL; name: string };
  if (typeof name !== "string") throw new OpenError("invalid-options", "there is neither a `storageName` nor a `name`");
  const connection = connectTo(url, undefined, http);
  return storeName(await identifierOf(connection), connection.url, name);
}

/** See `Endpoint.inspect`. */
export async function inspectStore(options: StoreOptions): Promise<StoreInspection> {
  const name = await nameOf(options);
  const module = await loadCore(options.wasm);
  return (await module.inspect(name).catch(throwFromCore)) as StoreInspection;
}

/** See `Endpoint.restore`. */
export async function restoreStore(options: StoreOptions): Promise<void> {
  const name = await nameOf(options);
  const module = await loadCore(options.wasm);
  await withStoreLock(name, () => module.restore(name).catch(throwFromCore));
}

/** See `Endpoint.reset`. */
export async function resetStore(options: StoreOptions): Promise<void> {
  // A remembered identifier may be that of an earlier deployment at this address, and deleting its key cannot be undone.
  const name = await nameOf(options, fetchIdentifier);
  await withStoreLock(name, async () => {
    await deleteDatabase(name);
    await deleteDatabase(`${name} backup`);
    await seedVault(name).destroy();
  });
}

/** Asks the browser not to evict this origin's storage. The browser may decline, and workers cannot ask. */
export async function requestPersistence(): Promise<boolean> {
  try {
    return await navigator.storage.persist();
  } catch {
    return false;
  }
}
