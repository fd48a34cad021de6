/**
 * A `Lookup`, one read of a database, is an array, because the wasm module makes lookups too. An array is hard to read, so these functions
 * name its kinds and parts for TypeScript's callers.
 */
import type { Key, Lookup } from "./host.js";

export const rowAt = (table: string, key: Key): Lookup => [table, "at", key, 1];

export const rowsWithPrefix = (table: string, prefix: Key, limit: number): Lookup => [table, "below", prefix, limit];

/** Neither the row at `key` nor that at `end` is read. */
export const rowsAfter = (table: string, key: Key, limit: number, end?: Key): Lookup => [
  table,
  "after",
  key,
  limit,
  end,
];
