/** Small JSON values in the agent's store. The store's owner reads and writes them, in `owner/note_rows.ts`. */
import { HistoryError } from "../errors.js";
import { ANY } from "../owner/note_rows.js";
const VALUE_LENGTH_MAX = 131_072;
/** An attempt fails only when another writer has succeeded. */
const ATTEMPTS_MAX = 1_000;
const parse = (json) => (json ? JSON.parse(json) : undefined);
function keyOf(key) {
  // SQLite can store neither a zero nor half of a UTF-16 pair in a key.
  if (typeof key === "string" && /^[^\0\p{Cs}]{1,1024}$/u.test(key)) return key;
  throw new HistoryError("invalid-options", "a note's key is well-formed text of 1 to 1,024 characters");
}
function jsonOf(value) {
  const json = JSON.stringify(value);
  if (json !== undefined && json.length <= VALUE_LENGTH_MAX) return json;
  throw new HistoryError("invalid-options", `a note's value is JSON of at most ${VALUE_LENGTH_MAX} characters`);
}
/** @internal */
export function notesOf(client) {
  const read = async (key) => client.request("readNote", [keyOf(key)]);
  const write = async (key, json, expected) => client.request("writeNote", [keyOf(key), json, expected]);
  return {
    get: async (key) => parse(await read(key)),
    put: async (key, value) => void (await write(key, jsonOf(value), ANY)),
    delete: async (key) => void (await write(key, "", ANY)),
    putIfAbsent: async (key, value) => parse((await write(key, jsonOf(value), ""))[1]),
    async update(key, change) {
      let current = await read(key);
      for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
        const value = change(parse(current));
        const wanted = value === undefined ? "" : jsonOf(value);
        if (wanted === current) return value;
        const [before] = await write(key, wanted, current);
        if (before === current) return value;
        current = before;
      }
      throw new HistoryError("persistence-failed", "other writers keep changing this note", { retryable: true });
    },
    async list(prefix) {
      const notes = [];
      for (;;) {
        const page = await client.request("listNotes", [prefix === "" ? "" : keyOf(prefix), notes.at(-1)?.[0] ?? ""]);
        if (page.length === 0) return notes;
        for (const [key, json] of page) notes.push([key, parse(json)]);
      }
    },
  };
}
