/** Reads and writes whole databases without knowing their tables. */
import type { Databases, Key } from "../host.js";
/** Some rows of one table. `values[i]` belongs to `keys[i]`. */
export interface Page {
  readonly table: string;
  readonly keys: Key[];
  readonly values: Uint8Array[];
}
/**
 * Reads the values at some keys. Returns `undefined` only for a missing or empty database: one that fails to open must not look
 * free to overwrite. A missing table has no values.
 */
export declare function readValues(
  databases: Databases,
  name: string,
  table: string,
  keys: Key[],
): Promise<(Uint8Array | undefined)[] | undefined>;
/** Passes every row to `visit`. Each table gives at least one page, which may be empty. The caller must hold the store's lock. */
export declare function readPages(
  databases: Databases,
  name: string,
  visit: (page: Page) => Promise<void>,
): Promise<void>;
/** Creates a database with all of these rows, or creates nothing. The database must not exist. */
export declare function createDatabase(databases: Databases, name: string, pages: readonly Page[]): Promise<void>;
