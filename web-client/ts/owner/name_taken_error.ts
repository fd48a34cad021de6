/**
 * Adds the store's location to `name-taken` errors. A developer needs to know which store was opened, and the engine's
 * error does not include it.
 */
import { ConclaveError } from "../rules/errors.js";
import type { StorageHost } from "../hosts/host.js";

/**
 * Adds the store's location to a `name-taken` error, and returns any other error unchanged. The usual cause is that the
 * agent was previously opened with a different store.
 */
export function addStoreLocation(error: unknown, name: string, host: StorageHost, store: string): unknown {
  if (!(error instanceof ConclaveError && error.code === "name-taken")) return error;
  const place = host.describe?.(store);
  return new ConclaveError(
    error.code,
    place === undefined
      ? `${error.message}. The store is "${store}"`
      : `the name ${name} is registered to a different key from the one in ${place}. If the name is yours, pass its file as \`store\`. ` +
          "Otherwise choose another `name`, and another `store` if you specified one",
  );
}
