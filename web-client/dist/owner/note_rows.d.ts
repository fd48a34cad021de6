import type { Database } from "../host/host.js";
/** In place of the expected value: write whatever is stored. It is not JSON, so no note has it. */
export declare const ANY = "*";
/** A key, and its value as JSON text. An absent note has the empty text. */
export type RawNote = readonly [key: string, json: string];
export declare function readNote(database: Database, key: string): Promise<string>;
/** Reads a page of the notes with a prefix: those after a key, or with the empty key the first. An empty page is the end. */
export declare function listNotes(database: Database, prefix: string, after: string): Promise<RawNote[]>;
/**
 * Writes a note if it has the `expected` value. Returns its values before and after.
 *
 * @throws {@link StoreError}
 */
export declare function writeNote(
  database: Database,
  [key, json]: RawNote,
  expected: string,
  bytesMax?: number,
): Promise<[before: string, after: string]>;
