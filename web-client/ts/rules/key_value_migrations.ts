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

/** Moves the posts that the chat of 0.9.0 had saved without sending them into the outbox, as interrupted entries. */
const SAVED_POSTS_TO_OUTBOX: ValueMigration = {
  prefix: "conversations/unsent/",
  writesFor(key, value) {
    const address = key.slice(this.prefix.length);
    if (address === "settled" || address === "sign-out" || !Array.isArray(value)) return [];
    const entries = value.flatMap((saved: unknown, index) => {
      const { text, reachedUpTo, fileNames, lock } = Object(saved) as Record<string, unknown>;
      if (typeof text !== "string" || typeof lock !== "string" || !Array.isArray(fileNames)) return [];
      // The name of the lock ends in a UUID. The id is never signed, because an interrupted entry cannot be sent.
      const postId = `saved_${lock.split(" ").at(-1)}`;
      const content = JSON.stringify(text === "" ? [] : [{ type: "text", text }]);
      const state = { kind: "interrupted", fileNames: fileNames.map(String) };
      const entry = { postId, address, order: index + 1, content, uploads: [], reachedUpTo, state };
      return [[`conversations/outbox/${postId}`, entry] as const];
    });
    return [[key, undefined], ...entries];
  },
};

/** One migration for each version after `VALUES_BASELINE`, in order. */
export const VALUE_MIGRATIONS: readonly ValueMigration[] = [SAVED_POSTS_TO_OUTBOX];

/** Returns the values version of a new or fully migrated store. */
export const currentValuesVersion = (): number => VALUES_BASELINE + VALUE_MIGRATIONS.length;
