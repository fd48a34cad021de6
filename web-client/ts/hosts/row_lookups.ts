/**
 * Named constructors for `RowLookup`, a single database query. A lookup is a tuple because the wasm module builds them
 * too, but tuples are hard to read in TypeScript code.
 */
import type { RowKey, RowLookup } from "./host.js";

/** The largest row limit that IndexedDB accepts. */
export const ALL_ROWS = 2 ** 32 - 1;

export const rowAt = (table: string, key: RowKey): RowLookup => [table, "at", key, 1];

export const rowsWithPrefix = (table: string, prefix: RowKey, limit: number): RowLookup => [
  table,
  "below",
  prefix,
  limit,
];

/** Returns a lookup for up to `limit` rows between `key` and `end`, both exclusive. */
export const rowsAfter = (table: string, key: RowKey, limit: number, end?: RowKey): RowLookup => [
  table,
  "after",
  key,
  limit,
  end,
];
