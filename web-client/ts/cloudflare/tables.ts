/** Inspects the package's own tables. Nothing here can be cached, because the app may call `deleteAll`. */
import type { ObjectStorage } from "../hosts/durable_object/storage.js";
import { ConclaveError } from "../rules/errors.js";

/** The format version of the jobs and the orders. It is a `kv` key, because an object cannot set `user_version`. */
export const TABLE_VERSION = 1;
export const versionKey = (table: "jobs" | "orders"): string => `conclave.${table}-version`;

export const hasTable = (sql: ObjectStorage["sql"], name: string): boolean =>
  sql.exec("SELECT 1 FROM sqlite_master WHERE name = ?", name).toArray().length > 0;

/** Returns whether a table has been set up. Throws `newer-schema` if a later release has written it. */
export function isSetUp({ kv }: ObjectStorage, table: "jobs" | "orders"): boolean {
  const version = kv.get<unknown>(versionKey(table));
  if (version === undefined || version === TABLE_VERSION) return version !== undefined;
  const found = `the ${table} are stored in version ${JSON.stringify(version)}, but this release reads`;
  throw new ConclaveError("newer-schema", `${found} ${TABLE_VERSION}: deploy the release that wrote them`);
}
