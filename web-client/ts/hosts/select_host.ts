/**
 * Selects the *host* (the provider of databases and locks) for a store. The same code opens stores in a browser, in a
 * file, in memory and in a Durable Object, each of which has its own host.
 */
import { checkWellFormed } from "../rules/util/unicode.js";
import { invalidOptionsError } from "../rules/errors.js";
import { isUrl } from "../rules/util/type_guards.js";
import { browser } from "./browser/browser.js";
import type { Databases, FileStorageHost, StorageHost, PlatformStorageHost } from "./host.js";

/**
 * The key of the option through which a caller supplies its own {@link StorageHost}, such as a Durable Object's. Such a
 * *passed host* has a single store, {@link PASSED_STORE}, and its endpoint shares nothing with other endpoints except
 * the compiled wasm module.
 */
export const HOST = Symbol("host");

export const PASSED_STORE = "agent";

/**
 * The file-based host in Node, Bun and Deno, or `undefined` elsewhere. It is set once per process, and is never read
 * for a caller-supplied host.
 */
let files: FileStorageHost | undefined;

/** Registers the host for file-backed stores. Called by the package's entry point for Node, Bun and Deno. */
export function registerFileHost(host: FileStorageHost): void {
  files = host;
}

/** Returns whether `host` is the page's or process's built-in host, rather than one supplied by the caller. */
export const isPlatformHost = (host: StorageHost): host is PlatformStorageHost => "defaultStore" in host;

/** Returns the built-in host responsible for the store or database called `name`. */
export const hostForStore = (name: string): StorageHost =>
  files?.isFile(name) === true ? files : files?.isInMemory(name) === true ? files.memory : browser;

/**
 * A `Databases` that dispatches by database name to the right built-in host, for use by the wasm instance that those
 * hosts share.
 */
export const databases: Databases = {
  existing: (name) => hostForStore(name).existing(name),
  upgrade: (name, ...rest) => hostForStore(name).upgrade(name, ...rest),
};

const selectNamedStore = (
  host: PlatformStorageHost,
  storageName: unknown,
): [StorageHost, string] | [PlatformStorageHost, undefined] =>
  typeof storageName === "string" ? [host, host.namedStore(storageName)] : [host, undefined];

/**
 * Returns the host and the store that the options select for `owner`, an agent's name or the hash of a user's id. It
 * assumes that `url` still belongs to the deployment that last responded there.
 */
export async function findStoreOffline(
  options: Parameters<typeof selectHost>[0],
  url: string,
  owner: string,
): Promise<[StorageHost, string]> {
  const [host, named] = selectHost(options);
  return [host, named ?? (await host.defaultStore((await host.loadIdentifier(url)) ?? "", url, owner))];
}

/**
 * Returns the host that the options select, together with the store if the options specify one.
 *
 * @throws `invalid-options`, or another error if the platform cannot store agents.
 */
export function selectHost({
  store,
  storageName,
  name,
  [HOST]: passed,
}: {
  readonly store?: unknown;
  readonly storageName?: unknown;
  /** The agent's name, which is part of the name of its default store. */
  readonly name?: unknown;
  readonly [HOST]?: StorageHost;
}): [StorageHost, string] | [PlatformStorageHost, undefined] {
  if (passed !== undefined) {
    if ((store ?? storageName) === undefined) return [passed, PASSED_STORE];
    throw invalidOptionsError("there is only one store here: leave out `store` and `storageName`");
  }
  // Reject lone surrogates, which all become U+FFFD in a file name. An app may derive the name from a user id, so two
  // users could end up sharing a store.
  for (const [option, value] of Object.entries({ store, storageName, name }))
    if (typeof value === "string") checkWellFormed(value, `\`${option}\``);
  if (store === undefined) {
    // An Electron window has both files and IndexedDB. Pages keep using IndexedDB there.
    const host = files === undefined || ("document" in globalThis && "indexedDB" in globalThis) ? browser : files;
    host.checkSupport();
    return selectNamedStore(host, storageName);
  }
  if (files === undefined)
    throw invalidOptionsError(
      "`store` is a file path, which requires Node, Bun or Deno: use `storageName` in a browser",
    );
  if (storageName !== undefined && store !== ":memory:")
    throw invalidOptionsError("pass either a file as `store` or a `storageName`, not both");
  const isPath = isUrl(store) ? store.protocol === "file:" : typeof store === "string" && store !== "";
  if (!isPath) throw invalidOptionsError("`store` is neither a path nor a `file:` URL");
  files.checkSupport();
  return store === ":memory:"
    ? selectNamedStore(files.memory, storageName)
    : [files, files.storeAt(store as string | URL)];
}
