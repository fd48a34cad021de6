/**
 * Versions and migrates the JSON state that this package keeps in `Endpoint.values`, whose format can change between
 * releases.
 *
 * Each store records the version of its values, and a version that this release cannot migrate is rejected before the
 * store opens. Migrations run before any tab can read a value. They commit one page at a time, together with a cursor,
 * so the next `Endpoint.open` resumes after a crash.
 */
import { ConclaveError } from "../rules/errors.js";
import { describeError } from "../rules/util/foreign_error.js";
import {
  currentValuesVersion,
  VALUE_MIGRATIONS,
  type ValueMigration,
  VALUES_BASELINE,
} from "../rules/key_value_migrations.js";
import type { Databases } from "../hosts/host.js";
import { readValues } from "../hosts/keys/database_copy.js";
import { nextTask } from "../time/yield.js";
import { PAGE_ROWS_MAX, TABLE, type ValueEntry, type ValueRowStore } from "./key_value_row_store.js";
import { MARKER_KEY, sealedError } from "./sealing_rows.js";

export const VALUES_VERSION_KEY = ["note-version"];

/** The stored row that records the format version of the values. Every release must be able to read `version`. */
interface ValuesFormatVersion {
  readonly version: number;
  /**
   * The cursor of an unfinished migration to `version`: the last key processed. Absent once the migration is complete.
   */
  readonly after?: string | undefined;
  /** Whether the store is sealed. This comes from the marker, and is not part of the stored row. */
  readonly isSealed?: boolean;
}

/**
 * Reads the format version of a store's values. Returns `undefined` if the store has never been opened successfully, in
 * which case it has no values.
 *
 * @throws {@link ConclaveError} `corrupt`
 */
export async function readValuesVersion(databases: Databases, store: string): Promise<ValuesFormatVersion | undefined> {
  const [row, marker] = (await readValues(databases, store, TABLE, [VALUES_VERSION_KEY, MARKER_KEY])) ?? [];
  if (row === undefined) return undefined;
  try {
    const { version, after } = JSON.parse(new TextDecoder().decode(row)) as ValuesFormatVersion;
    if (Number.isInteger(version) && version > 0)
      return { version, after: after === undefined ? after : String(after), ...(marker && { isSealed: true }) };
  } catch {
    // Expected: parsing a malformed row throws a SyntaxError or TypeError, which is reported as `corrupt` below.
  }
  throw new ConclaveError("corrupt", "the version of the store's values is malformed");
}

/** Returns the latest version to which all values have been migrated. */
const fullyMigratedVersion = ({ version, after }: ValuesFormatVersion): number =>
  after === undefined ? version : version - 1;

/** Returns whether the stored values are in this release's format and need no migration. */
export const isCurrent = (stored: ValuesFormatVersion | undefined): boolean =>
  stored?.version === currentValuesVersion() && stored.after === undefined;

/** Why this release cannot open a store. */
interface VersionRejection {
  readonly code: "newer-schema" | "pre-reset" | "sealed";
  readonly message: string;
}

export function findVersionRejection(stored: ValuesFormatVersion | undefined): VersionRejection | undefined {
  if (stored === undefined) return undefined;
  if (stored.version > currentValuesVersion()) {
    const message = `a newer release wrote this store (values version ${stored.version}): update the package`;
    return { code: "newer-schema", message };
  }
  if (stored.isSealed) return { code: "sealed", message: sealedError().message };
  const finished = fullyMigratedVersion(stored);
  if (finished < VALUES_BASELINE) {
    const message = `this store (values version ${finished}) is too old for this release: keep it, and open it with the release that wrote it`;
    return { code: "pre-reset", message };
  }
  return undefined;
}

/**
 * Records the current version in a new store, or runs the pending migrations of an existing one. Check
 * `findVersionRejection` first.
 *
 * @throws {@link ConclaveError} `migration-failed` or a database error; or the signal's abort reason.
 */
export async function migrateValues(
  rows: ValueRowStore,
  stored: ValuesFormatVersion | undefined,
  signal: AbortSignal,
): Promise<void> {
  const commit = (writes: readonly ValueEntry[], reached: ValuesFormatVersion) =>
    rows.writeBatch(writes, { key: VALUES_VERSION_KEY, text: JSON.stringify(reached) });
  if (stored === undefined) return commit([], { version: currentValuesVersion() });

  let version = fullyMigratedVersion(stored);
  let { after } = stored;
  for (const migration of VALUE_MIGRATIONS.slice(version - VALUES_BASELINE)) {
    version += 1;
    do {
      signal.throwIfAborted();
      const page = await rows.list(migration.prefix, after);
      const writes = page.flatMap((value) => migrateEntry(migration, value));
      after = page.length < PAGE_ROWS_MAX ? undefined : page.at(-1)?.key;
      await commit(writes, { version, after });
      // Yield after each page, because a Durable Object commits only between tasks.
      await nextTask();
    } while (after !== undefined);
  }
}

function migrateEntry(migration: ValueMigration, { key, json }: ValueEntry<string>): ValueEntry[] {
  try {
    return migration
      .writesFor(key, JSON.parse(json))
      .map(([key, value]) => ({ key, json: JSON.stringify(value) ?? null }));
  } catch (cause) {
    const message = `the value ${key} cannot be migrated: ${describeError(cause)}. Keep the store, and report this`;
    throw new ConclaveError("migration-failed", message, { cause });
  }
}
