/**
 * Stores several rows of a table in one SQLite row, called a *pack*. Rows of a few KiB would otherwise waste much of a
 * Durable Object's storage: in a `WITHOUT ROWID` table, SQLite gives each row over 1,000 bytes its own 4 KiB overflow
 * pages, the last of which stays partly empty. Packed rows share their pages, and a write is still billed as one row.
 *
 * A pack contains adjacent rows whose keys have the same first component. Its own key is that of the row it was created
 * with. See `docs/decisions/0063-agents-in-durable-objects.md`.
 */
import { isBytes } from "../../rules/util/type_guards.js";
import type { RowChange, RowKey, RowLookup, TableRow } from "../host.js";
import { prefixUpperBound, decodeKey, encodeKey } from "../sql_keys.js";
import { quoteTableName, type RunSql, writeTable } from "../sql_tables.js";

/**
 * The size at which a pack is full and no more rows are appended to it. Larger packs would waste less space, but every
 * write rewrites the whole pack.
 */
const FULL_BYTES = 16 * 1024;

/**
 * The prefix of every pack, which identifies the format's version. It is followed by each row's key and value, both
 * length-prefixed.
 */
const MAGIC = new TextEncoder().encode("conclave/pack/v1");

const LENGTH_BYTES = 4;

/** A row with its encoded key. */
type EncodedRow = readonly [key: Uint8Array, value: Uint8Array];

interface RowPack {
  readonly key: Uint8Array;
  readonly bytes: number;
  /** The pack's rows, in key order. Never empty. */
  readonly rows: readonly EncodedRow[];
}

/** Like `readTable`, but for a table that stores several rows in each SQLite row (a pack). */
export function readPacked(run: RunSql, [table, kind, key, limit, before]: RowLookup): TableRow[] {
  const start = encodeKey(key);
  const first = findPack(run, table, key);
  if (kind === "at")
    return first?.rows.filter(([at]) => compare(at, start) === 0).map(([, value]) => [key, value]) ?? [];

  const end = kind === "below" ? prefixUpperBound(key) : before ? encodeKey(before) : prefixUpperBound([]);
  const isInRange = ([at]: EncodedRow) =>
    compare(at, end) < 0 && (kind === "below" ? compare(at, start) >= 0 : compare(at, start) > 0);
  const found = first?.rows.filter(isInRange) ?? [];
  // Some runtimes bind an empty blob as NULL.
  const next = `SELECT key, value FROM ${quoteTableName(table)} WHERE key > ifnull(?, x'') AND key < ? ORDER BY key LIMIT 1`;
  for (let after = start; found.length < limit; ) {
    const [pack] = run(next, after, end).map(toPack);
    if (pack === undefined) break;
    found.push(...pack.rows.filter(isInRange));
    after = pack.key;
  }
  return found.slice(0, limit).map(([at, value]) => [decodeKey(at), value]);
}

/** Like `writeTable`, but for a table that stores several rows in each SQLite row (a pack). */
export function writePacked(run: RunSql, [table, key, value]: RowChange): void {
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

/** Returns the only pack that could contain the row with this key, if there is one. */
function findPack(run: RunSql, table: string, key: RowKey): RowPack | undefined {
  const floor = `SELECT key, value FROM ${quoteTableName(table)} WHERE key >= ? AND key <= ? ORDER BY key DESC LIMIT 1`;
  return run(floor, encodeKey(key.slice(0, 1)), encodeKey(key)).map(toPack)[0];
}

/**
 * Decodes an SQLite row into a pack. A damaged pack is treated as a single row, so that the engine quarantines its
 * conversation and can still read the others.
 */
function toPack(row: Record<string, unknown>): RowPack {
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

/** Compares two byte strings in the order that SQLite uses for blobs. */
function compare(one: Uint8Array, other: Uint8Array): number {
  const at = one.findIndex((byte, index) => byte !== other[index]);
  return at < 0 ? one.length - other.length : (one[at] ?? 0) - (other[at] ?? -1);
}
