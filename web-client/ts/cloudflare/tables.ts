/** Inspects the package's own tables. Nothing here can be cached, because the app may call `deleteAll`. */
import type { ObjectStorage } from "../hosts/durable_object/storage.js";
import { ConclaveError } from "../rules/errors.js";

/** The tables' format versions. Each is stored under a `kv` key, because an object cannot set `user_version`. */
const VERSIONS = { jobs: 1, orders: 1 };
type VersionedTable = keyof typeof VERSIONS;
const versionKey = (table: VersionedTable): string => `conclave.${table}-version`;

export const hasTable = (sql: ObjectStorage["sql"], name: string): boolean =>
  sql.exec("SELECT 1 FROM sqlite_master WHERE name = ?", name).toArray().length > 0;

/** Records that a table has been set up in the current format. */
export const markSetUp = ({ kv }: ObjectStorage, table: VersionedTable): void =>
  kv.put(versionKey(table), VERSIONS[table]);

/** Returns whether a table has been set up. Throws `newer-schema` if a later release has written it. */
export function isSetUp({ kv }: ObjectStorage, table: VersionedTable): boolean {
  const version = kv.get<unknown>(versionKey(table));
  if (version === undefined || version === VERSIONS[table]) return version !== undefined;
  const found = `the ${table} are stored in version ${JSON.stringify(version)}, but this release reads`;
  throw new ConclaveError("newer-schema", `${found} ${VERSIONS[table]}: deploy the release that wrote them`);
}
