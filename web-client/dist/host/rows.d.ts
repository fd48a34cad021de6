/** Reads and writes rows without the wasm module. */
import type { Database, Databases, Key, Lookup, Row } from "./host.js";
export declare function readRows(database: Database, lookup: Lookup): Promise<readonly Row[]>;
/** Runs `use` while a database is open. Returns `undefined` if the database does not exist. */
export declare function withDatabase<T>(
  opening: Promise<Database | undefined>,
  use: (database: Database) => Promise<T>,
): Promise<T | undefined>;
/** One row in a database of one table. The first write creates the database. */
export declare function singleRow(
  databases: Databases,
  name: string,
  table: string,
  key: Key,
): {
  read: () => Promise<unknown>;
  write: (value: unknown) => Promise<void | undefined>;
  /** Keeps a value that is already there. */
  writeFirst: (value: unknown) => Promise<void | undefined>;
};
