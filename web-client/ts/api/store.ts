import { loadCore } from "../core.js";
import { connectTo, fetchIdentifier, identify } from "./deployment.js";
import { OpenError, throwFromCore } from "../errors.js";
import { databases, hostOf, selectHost } from "../host/select.js";
import type { HttpOptions } from "../transport/http_options.js";
import type { EndpointOptions } from "../types.js";

/** Selects a store, by deployment URL and agent name, by `storageName`, or by its file. */
export type StoreOptions = Pick<EndpointOptions, "wasm"> &
  (
    | (HttpOptions & { readonly url: string | URL; readonly name: string; readonly storageName?: undefined })
    | { readonly storageName: string }
    | { readonly store: string | URL }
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

/** Loads the wasm module for a function that opens a store. */
export async function loadStoreCore(wasm: EndpointOptions["wasm"]): ReturnType<typeof loadCore> {
  const module = await loadCore(wasm);
  module.use_databases(databases);
  return module;
}

/** The name of the selected store. */
export async function nameOf(options: StoreOptions, identifierOf = identify): Promise<string> {
  const [host, named] = selectHost(options);
  if (named !== undefined) return named;
  const { url, name, ...http } = options as HttpOptions & { url: string | URL; name: string };
  if (typeof name !== "string") throw new OpenError("invalid-options", "there is neither a `storageName` nor a `name`");
  const connection = connectTo(url, undefined, http);
  return host.defaultStore(await identifierOf(host, connection), connection.url, name);
}

/** See `Endpoint.inspect`. */
export async function inspectStore(options: StoreOptions): Promise<StoreInspection> {
  const name = await nameOf(options);
  const module = await loadStoreCore(options.wasm);
  return module.inspect(name).catch(throwFromCore);
}

/** See `Endpoint.restore`. */
export async function restoreStore(options: StoreOptions): Promise<void> {
  const name = await nameOf(options);
  const module = await loadStoreCore(options.wasm);
  await hostOf(name).withLock(name, () => module.restore(name).catch(throwFromCore));
}

/** See `Endpoint.reset`. */
export async function resetStore(options: StoreOptions): Promise<void> {
  // A remembered identifier may be that of an earlier deployment at this address, and deleting its key cannot be undone.
  const name = await nameOf(options, (_, connection) => fetchIdentifier(connection));
  const host = hostOf(name);
  await host.withLock(name, async () => {
    await host.remove(name);
    await host.remove(`${name} backup`);
    await host.vault(name).destroy();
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
