/** Reads and writes the rows of `Endpoint.notes`. They are local values of the store, so they move and are deleted with it. */
import { StoreError } from "../errors.js";
/** The bytes of all notes' keys and values. */
const NOTES_BYTES_MAX = 256 << 20;
const PAGE_ROWS = 64;
/** See `src/store/mod.rs`. */
const TABLE = "local";
const NOTE = "note";
/** The row that counts the bytes, in decimal digits. */
const USED = [TABLE, "at", ["note-bytes"], 1];
/** In place of the expected value: write whatever is stored. It is not JSON, so no note has it. */
export const ANY = "*";
const at = (key) => [TABLE, "at", [NOTE, key], 1];
const bytesOf = (text) => new TextEncoder().encode(text);
const textOf = (row) => new TextDecoder().decode(row?.[1]);
export async function readNote(database, key) {
  let json = "";
  await database.transact(false, [TABLE], [at(key)], ([rows]) => void (json = textOf(rows?.[0])));
  return json;
}
/** Reads a page of the notes with a prefix: those after a key, or with the empty key the first. An empty page is the end. */
export async function listNotes(database, prefix, after) {
  const following = [TABLE, "after", [NOTE, after || prefix], PAGE_ROWS];
  let rows = [];
  await database.transact(false, [TABLE], after ? [following] : [at(prefix), following], (found) => {
    rows = found.flat().filter(([[scope, key]]) => scope === NOTE && String(key).startsWith(prefix));
    return [];
  });
  return rows.map((row) => [String(row[0][1]), textOf(row)]);
}
/**
 * Writes a note if it has the `expected` value. Returns its values before and after.
 *
 * @throws {@link StoreError}
 */
export async function writeNote(database, [key, json], expected, bytesMax = NOTES_BYTES_MAX) {
  const sizeOf = (value) => (value ? bytesOf(key + value).length : 0);
  let [before, after] = ["", ""];
  await database.transact(true, [TABLE], [at(key), USED], ([note, used]) => {
    before = after = textOf(note?.[0]);
    if (before === json || (expected !== ANY && expected !== before)) return [];
    const growth = sizeOf(json) - sizeOf(before);
    const total = Number(textOf(used?.[0])) + growth;
    if (growth > 0 && total > bytesMax)
      throw new StoreError("quota-exceeded", `the notes may have ${bytesMax} bytes in all: delete some`);
    after = json;
    return [
      [TABLE, [NOTE, key], json ? bytesOf(json) : undefined],
      [TABLE, USED[2], bytesOf(String(total))],
    ];
  });
  return [before, after];
}
