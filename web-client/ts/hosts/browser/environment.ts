/**
 * Checks up front that IndexedDB and Web Locks are available. A browser may not support or allow them, and the app
 * should then receive a helpful error rather than a `TypeError`.
 */
import { ConclaveError } from "../../rules/errors.js";

/** Creates the error for a page that is not allowed to use IndexedDB. */
export const storageDeniedError = (cause: unknown): ConclaveError =>
  new ConclaveError("store-unavailable", "the browser does not let this page use IndexedDB", { cause });

/**
 * Checks that IndexedDB and Web Locks are available.
 *
 * @throws {@link ConclaveError} `store-unavailable`, which is not retryable.
 */
export function requireStorage(): void {
  let hasIndexedDb: boolean;
  try {
    hasIndexedDb = Boolean(globalThis.indexedDB);
  } catch (cause) {
    throw storageDeniedError(cause);
  }
  if (!hasIndexedDb) {
    throw new ConclaveError(
      "store-unavailable",
      "IndexedDB is not available to store the agent: use `Endpoint` in a browser, or bundle it with the `node` condition for Node, Bun or Deno",
    );
  }
  if (!globalThis.navigator?.locks) {
    const why =
      globalThis.isSecureContext === false ? "serve the page over https or from localhost" : "use a newer browser";
    throw new ConclaveError("store-unavailable", `Web Locks are not available: ${why}`);
  }
}

export const isServiceWorker = (): boolean => "ServiceWorkerGlobalScope" in globalThis;
