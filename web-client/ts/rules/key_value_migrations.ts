/**
 * Schema versions and migrations for `Endpoint.values`, the agent's key-value store, so that a new release can read the
 * values written by an older one. Does no I/O.
 *
 * Append a migration whenever this release would misread an older release's values, or the other way round. A migration
 * must spell out its own keys and types, because those defined elsewhere change in later versions.
 */

/** A migration of the stored values from one version to the next. */
export interface ValueMigration {
  /** The key prefix of the values to migrate. */
  readonly prefix: string;
  /**
   * Returns the writes that migrate one value. Writing `undefined` deletes a key. The writes may replace this value,
   * but must not touch any other key that starts with `prefix`.
   */
  writesFor(key: string, value: unknown): readonly (readonly [key: string, value: unknown])[];
}

/** The oldest supported version of the stored values. An older store is rejected with `pre-reset`. */
export const VALUES_BASELINE = 5;

/** One migration for each version after `VALUES_BASELINE`, in order. */
export const VALUE_MIGRATIONS: readonly ValueMigration[] = [];

/** Returns the values version of a new or fully migrated store. */
export const currentValuesVersion = (): number => VALUES_BASELINE + VALUE_MIGRATIONS.length;
