/**
 * A new release must read the *values* that an older one has written to `Endpoint.values`, the agent's key-value store. These are the
 * versions that this release can open, and the migrations between them. Does no I/O.
 *
 * Append a migration when an older release's values would be misread, or an older release would misread the new ones. A migration
 * spells out its keys and types, because those of the other rules change with later versions.
 */

/** What turns one version into the next. */
export interface ValueMigration {
  /** It reads the values whose keys begin so. */
  readonly prefix: string;
  /** Returns the writes for one value; `undefined` deletes. They may replace this value, and must write no other key with `prefix`. */
  writesFor(key: string, value: unknown): readonly (readonly [key: string, value: unknown])[];
}

/** The oldest version. An older store is refused as `pre-reset`. */
export const VALUES_BASELINE = 5;

/** One migration for each later version, in order. */
export const VALUE_MIGRATIONS: readonly ValueMigration[] = [];

/** The version of new and migrated stores. */
export const currentValuesVersion = (): number => VALUES_BASELINE + VALUE_MIGRATIONS.length;
