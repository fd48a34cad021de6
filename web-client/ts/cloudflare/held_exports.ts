/**
 * Migrates the table in which 0.9.0 held the export of a failed `onRecord` call. Such an export may be the only one
 * without a warning, so it is handed over once, under the name that it had. The table is dropped with its last row.
 */
import type { ObjectStorage } from "../hosts/durable_object/storage.js";
import { hasTable } from "./tables.js";

const TABLE = "conclave.held-records";

type Sql = ObjectStorage["sql"];
type Chunk = { readonly firstPost: number; readonly name: string; readonly bytes: ArrayBuffer };

export interface HeldExport {
  readonly name: string;
  readonly file: Blob;
  /** The position of the export's first post. */
  readonly from: number;
}

export function readHeldExport(sql: Sql, address: string): HeldExport | undefined {
  if (!hasTable(sql, TABLE)) return undefined;
  const chunks = sql.exec(`SELECT * FROM "${TABLE}" WHERE address = ? ORDER BY offset`, address).toArray() as Chunk[];
  const [first] = chunks;
  return first && { name: first.name, file: new Blob(chunks.map(({ bytes }) => bytes)), from: first.firstPost };
}

export function deleteAllHeldExports(sql: Sql): void {
  if (hasTable(sql, TABLE)) sql.exec(`DROP TABLE "${TABLE}"`);
}

export function deleteHeldExport(sql: Sql, address: string): void {
  if (!hasTable(sql, TABLE)) return;
  sql.exec(`DELETE FROM "${TABLE}" WHERE address = ?`, address);
  if (sql.exec(`SELECT 1 FROM "${TABLE}" LIMIT 1`).toArray().length === 0) sql.exec(`DROP TABLE "${TABLE}"`);
}
