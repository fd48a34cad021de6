/** Reads and writes ordered tables in SQLite: in a file, or in a Durable Object. Each table has the columns `key` and `value`. */
import type { Change, Lookup, Row } from "./host.js";
/** Runs one statement and returns its rows. A blob is a `Uint8Array`. */
export type RunSql = (statement: string, ...values: (Uint8Array | number)[]) => readonly Record<string, unknown>[];
/** The file of a moved agent names its tables, so a name is untrusted. */
export declare const quoted: (table: string) => string;
/** The statement that creates a missing table. */
export declare const createTable: (table: string) => string;
export declare function readTable(run: RunSql, [table, kind, key, limit]: Lookup): Row[];
export declare function writeTable(run: RunSql, [table, key, value]: Change): void;
