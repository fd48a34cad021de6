/**
 * The package keeps its own state as JSON in `Endpoint.values`, and the format can change between releases. So a store records the version
 * of its values. A higher one is refused before the store opens. A lower one is migrated before any tab can read a value: in pages, each in
 * one commit with a cursor, so the next `Endpoint.open` continues after a crash.
 */
import { ConclaveError } from "../../rules/errors.js";
import { describeError } from "../../rules/util/foreign_error.js";
import { VALUE_MIGRATIONS, type ValueMigration } from "../../rules/value_migrations.js";
import type { Database, Databases } from "../host/host.js";
import { readValues } from "../host/keys/tables.js";
import { nextTask } from "../time/yield.js";
import { listValues, PAGE_ROWS_MAX, type RawValue, TABLE, writeValues } from "./value_rows.js";

const KEY = ["note-version"];

/** The row. Every release must be able to read `version`. */
interface ValuesVersion {
  readonly version: number;
  /** Present while the migration to `version` is unfinished: the last key that it has read. */
  readonly after?: string | undefined;
}

/** @throws {@link ConclaveError} `corrupt` */
export async function readValuesVersion(databases: Databases, store: string): Promise<ValuesVersion> {
  const [row] = (await readValues(databases, store, TABLE, [KEY])) ?? [];
  if (row === undefined) return { version: 0 };
  try {
    const { version, after } = JSON.parse(new TextDecoder().decode(row)) as ValuesVersion;
    if (Number.isInteger(version) && version > 0)
      return { version, after: after === undefined ? after : String(after) };
  } catch {
    // Expected: a SyntaxError or TypeError for a malformed row.
  }
  throw new ConclaveError("corrupt", "the version of the store's values is malformed");
}

export const isNewer = ({ version }: ValuesVersion): boolean => version > VALUE_MIGRATIONS.length;

/** Whether no migration is due or unfinished. */
export const isCurrent = ({ version, after }: ValuesVersion): boolean =>
  version === VALUE_MIGRATIONS.length && after === undefined;

export const newerValues = ({ version }: ValuesVersion): ConclaveError =>
  new ConclaveError(
    "newer-schema",
    `a newer release wrote this store (values of version ${version}): update the package`,
  );

/**
 * Runs the migrations that are due. For `isCounted`, see `writeValues`.
 *
 * @throws {@link ConclaveError} `migration-failed` or an error of the database; or the signal's reason.
 */
export async function migrateValues(
  database: Database,
  stored: ValuesVersion,
  isCounted: boolean,
  signal: AbortSignal,
): Promise<void> {
  for (let { version, after } = stored; ; ) {
    if (after === undefined) version += 1;
    const migration = VALUE_MIGRATIONS[version - 1];
    if (migration === undefined) return;
    signal.throwIfAborted();
    const page = await listValues(database, migration.prefix, after ?? "", PAGE_ROWS_MAX);
    after = page.length < PAGE_ROWS_MAX ? undefined : page.at(-1)?.[0];
    // A new store needs one commit, however many migrations there are.
    if (page.length === 0 && version < VALUE_MIGRATIONS.length) continue;
    const writes: RawValue[] = [];
    for (const value of page) {
      const plan = planFor(migration, value);
      if (!(await hasAny(database, plan.keptBy))) writes.push(...plan.writes);
    }
    await writeValues(database, writes, [KEY, JSON.stringify({ version, after })], isCounted);
    // A Durable Object commits only between tasks.
    if (after !== undefined) await nextTask();
  }
}

async function hasAny(database: Database, prefixes: readonly string[]): Promise<boolean> {
  for (const prefix of prefixes) if ((await listValues(database, prefix, "", 1)).length > 0) return true;
  return false;
}

function planFor(migration: ValueMigration, [key, json]: RawValue): { keptBy: readonly string[]; writes: RawValue[] } {
  try {
    const value = JSON.parse(json) as never;
    const writes = migration.writesFor(key, value).map(([key, value]): RawValue => [key, JSON.stringify(value) ?? ""]);
    return { keptBy: migration.keptBy?.(value) ?? [], writes };
  } catch (cause) {
    const message = `the value ${key} cannot be migrated: ${describeError(cause)}. Keep the store, and report this`;
    throw new ConclaveError("migration-failed", message, { cause });
  }
}
