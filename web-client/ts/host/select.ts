/** Chooses the host of a store. */
import { OpenError } from "../errors.js";
import { isUrl } from "../util/kinds.js";
import { browser } from "./browser.js";
import type { Databases, FileHost, Host } from "./host.js";

let files: FileHost | undefined;

/** Called by the package's entry for Node, Bun and Deno. */
export function enableFiles(host: FileHost): void {
  files = host;
}

/** The host that has the store or database with this name. */
export const hostOf = (name: string): Host =>
  files?.isFile(name) === true ? files : files?.isInMemory(name) === true ? files.memory : browser;

/** The absolute path of a store, if it is a file. */
export const pathOf = (store: string): string | undefined =>
  files?.isFile(store) === true ? files.pathOf(store) : undefined;

/** The databases of all hosts, for the wasm module. */
export const databases: Databases = {
  existing: (name) => hostOf(name).existing(name),
  upgrade: (name, ...rest) => hostOf(name).upgrade(name, ...rest),
};

/**
 * Returns the host that the options select, and the store if they name one.
 *
 * @throws {@link OpenError} `invalid-options`, or {@link StoreError} if no agent can be stored here.
 */
export function selectHost({
  store,
  storageName,
}: {
  readonly store?: unknown;
  readonly storageName?: unknown;
}): [Host, string | undefined] {
  if (store === undefined) {
    // An Electron window has both. Its pages keep using IndexedDB.
    const host = files === undefined || ("document" in globalThis && "indexedDB" in globalThis) ? browser : files;
    host.require();
    return [host, typeof storageName === "string" ? host.namedStore(storageName) : undefined];
  }
  if (files === undefined)
    throw new OpenError(
      "invalid-options",
      "`store` names a file, which needs Node, Bun or Deno: use `storageName` in a browser",
    );
  if (storageName !== undefined) throw new OpenError("invalid-options", "pass either `store` or `storageName`");
  const isPath = isUrl(store) ? store.protocol === "file:" : typeof store === "string" && store !== "";
  if (!isPath) throw new OpenError("invalid-options", "`store` is neither a path nor a `file:` URL");
  files.require();
  return store === ":memory:" ? [files.memory, undefined] : [files, files.storeAt(store as string | URL)];
}
