/**
 * Rows of a few KiB waste much of a Durable Object's storage: without row ids, SQLite gives each row of more than 1,000 bytes its own
 * overflow pages of 4 KiB, and the last one stays partly empty. So this stores several rows of a table in one row of SQLite, called a
 * *pack*. They share their pages, and a write still changes one billed row.
 *
 * A pack has neighbouring rows whose keys begin with the same part. Its own key is that of the row that began it. See
 * `docs/decisions/0063-an-agent-in-an-object.md`.
 */
import { isBytes } from "../../rules/util/kinds.js";
import type { Change, Key, Lookup, TableRow } from "../host.js";
import { beyond, decodeKey, encodeKey } from "../sql_keys.js";
import { sqlName, type RunSql, writeTable } from "../sql_tables.js";

/** A pack of this size takes no further row. A larger one would waste less, but each write rewrites the whole pack. */
const FULL_BYTES = 16 * 1024;

/** Begins every pack, and names its version. Then each row follows as its key and its value, both with their length in front. */
const MAGIC = new TextEncoder().encode("conclave/pack/v1");

const LENGTH_BYTES = 4;

/** A row with its encoded key. */
type EncodedRow = readonly [key: Uint8Array, value: Uint8Array];

interface Pack {
  readonly key: Uint8Array;
  readonly bytes: number;
  /** In key order, and never empty. */
  readonly rows: readonly EncodedRow[];
}

/** Like `readTable`, for a table of packs. */
export function readPacked(run: RunSql, [table, kind, key, limit, before]: Lookup): TableRow[] {
  const start = encodeKey(key);
  const first = findPack(run, table, key);
  if (kind === "at")
    return first?.rows.filter(([at]) => compare(at, start) === 0).map(([, value]) => [key, value]) ?? [];

  const end = kind === "below" ? beyond(key) : before ? encodeKey(before) : beyond([]);
  const isInRange = ([at]: EncodedRow) =>
    compare(at, end) < 0 && (kind === "below" ? compare(at, start) >= 0 : compare(at, start) > 0);
  const found = first?.rows.filter(isInRange) ?? [];
  // Some runtimes bind an empty blob as NULL.
  const next = `SELECT key, value FROM ${sqlName(table)} WHERE key > ifnull(?, x'') AND key < ? ORDER BY key LIMIT 1`;
  for (let after = start; found.length < limit; ) {
    const [pack] = run(next, after, end).map(toPack);
    if (pack === undefined) break;
    found.push(...pack.rows.filter(isInRange));
    after = pack.key;
  }
  return found.slice(0, limit).map(([at, value]) => [decodeKey(at), value]);
}

/** Like `writeTable`, for a table of packs. */
export function writePacked(run: RunSql, [table, key, value]: Change): void {
  if (key === undefined) return writeTable(run, [table]);
  const at = encodeKey(key);
  const found = findPack(run, table, key);
  const pack =
    found && (found.bytes < FULL_BYTES || found.rows.some(([other]) => compare(other, at) >= 0)) ? found : undefined;
  const rows = pack?.rows.filter(([other]) => compare(other, at) !== 0) ?? [];
  if (value !== undefined) rows.push([at, value as Uint8Array]);
  rows.sort(([one], [other]) => compare(one, other));
  writeTable(run, [table, pack ? decodeKey(pack.key) : key, rows.length > 0 ? encodePack(rows) : undefined]);
}

/** Finds the only pack that can have the row with this key. */
function findPack(run: RunSql, table: string, key: Key): Pack | undefined {
  const floor = `SELECT key, value FROM ${sqlName(table)} WHERE key >= ? AND key <= ? ORDER BY key DESC LIMIT 1`;
  return run(floor, encodeKey(key.slice(0, 1)), encodeKey(key)).map(toPack)[0];
}

/** A damaged pack counts as one row, so that the engine quarantines its conversation and still reads the others. */
function toPack(row: Record<string, unknown>): Pack {
  const key = row["key"] as Uint8Array;
  const value = row["value"] as Uint8Array;
  return { key, bytes: value.length, rows: (isBytes(value) && decodePack(value)) || [[key, value]] };
}

function encodePack(rows: readonly EncodedRow[]): Uint8Array {
  const fields = rows.flat();
  const bytes = new Uint8Array(fields.reduce((sum, field) => sum + LENGTH_BYTES + field.length, MAGIC.length));
  const view = new DataView(bytes.buffer);
  bytes.set(MAGIC);
  let end = MAGIC.length;
  for (const field of fields) {
    view.setUint32(end, field.length);
    bytes.set(field, end + LENGTH_BYTES);
    end += LENGTH_BYTES + field.length;
  }
  return bytes;
}

function decodePack(bytes: Uint8Array): EncodedRow[] | undefined {
  if (compare(bytes.subarray(0, MAGIC.length), MAGIC) !== 0) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  let end = MAGIC.length;
  const field = () => {
    const start = end + LENGTH_BYTES;
    end = start > bytes.length ? start : start + view.getUint32(end);
    return bytes.subarray(start, end);
  };
  const rows: EncodedRow[] = [];
  do rows.push([field(), field()]);
  while (end < bytes.length);
  return end === bytes.length ? rows : undefined;
}

/** Orders bytes as SQLite orders blobs. */
function compare(one: Uint8Array, other: Uint8Array): number {
  const at = one.findIndex((byte, index) => byte !== other[index]);
  return at < 0 ? one.length - other.length : (one[at] ?? 0) - (other[at] ?? -1);
}
