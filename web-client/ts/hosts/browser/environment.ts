/** A browser may lack or forbid IndexedDB or Web Locks. This checks for both first, so that the app gets advice and not a `TypeError`. */
import { ConclaveError } from "../../rules/errors.js";

/** Creates the error for a page that may not store. */
export const denied = (cause: unknown): ConclaveError =>
  new ConclaveError("store-unavailable", "the browser does not let this page use IndexedDB", { cause });

/** @throws {@link ConclaveError} `store-unavailable`, which is final. */
export function requireStorage(): void {
  let hasIndexedDb: boolean;
  try {
    hasIndexedDb = Boolean(globalThis.indexedDB);
  } catch (cause) {
    throw denied(cause);
  }
  if (!hasIndexedDb) {
    throw new ConclaveError(
      "store-unavailable",
      "there is no IndexedDB here to store the agent: use `Endpoint` in a browser, or bundle it with the `node` condition for Node, Bun or Deno",
    );
  }
  if (!globalThis.navigator?.locks) {
    const why =
      globalThis.isSecureContext === false ? "serve the page over https or from localhost" : "use a newer browser";
    throw new ConclaveError("store-unavailable", `there are no Web Locks here: ${why}`);
  }
}
