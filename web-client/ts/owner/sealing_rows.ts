/** The rows of a store's `local` table that concern sealing, which encrypts the store at sign-out (decision 0097). */
import type { Database, Databases, RowKey } from "../hosts/host.js";
import { readValues } from "../hosts/keys/database_copy.js";
import { readRows } from "../hosts/row_access.js";
import { rowAt } from "../hosts/row_lookups.js";
import { ConclaveError } from "../rules/errors.js";
import { encodeUtf8, rowText, TABLE } from "./key_value_row_store.js";

/** The key of the *marker*, the row whose presence means that the store is sealed. No engine opens such a store. */
export const MARKER_KEY: RowKey = ["sealed"];

/** The key of the row that holds a `StoredSealingKey`. Sealing removes it with the other rows. */
export const SEALING_KEY_KEY: RowKey = ["sealing-key"];

export async function isSealed(databases: Databases, store: string): Promise<boolean> {
  const [marker] = (await readValues(databases, store, TABLE, [MARKER_KEY])) ?? [];
  return marker !== undefined;
}

export const sealedError = (cause?: unknown): ConclaveError =>
  new ConclaveError("sealed", "this store's user has signed out: sign in as that user, and open the store in a page", {
    cause,
    retryable: true,
  });

/** A user's sealing key in base64url, and the hash of that user's id. */
export interface StoredSealingKey {
  readonly version: 1;
  readonly key: string;
  readonly principalId: string;
}

/** Stores the user's sealing key, so that a sign-out can seal the store offline. Writes nothing if it is unchanged. */
export async function storeSealingKey(database: Database, key: string, principalId: string): Promise<void> {
  const json = JSON.stringify({ version: 1, key, principalId } satisfies StoredSealingKey);
  const [stored] = await readRows(database, rowAt(TABLE, SEALING_KEY_KEY));
  if (rowText(stored) !== json)
    await database.transact(true, [TABLE], [], () => [[TABLE, SEALING_KEY_KEY, encodeUtf8(json)]]);
}
