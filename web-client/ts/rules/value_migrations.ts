/**
 * The versions of the values that this package keeps in `Endpoint.values` (decision 0016). Does no I/O.
 *
 * Append a migration when an older release's values would be misread, or an older release would misread the new ones. A migration
 * spells out its keys and types, because those of the other rules change with later versions.
 */
import { sortable } from "./util/time.js";

/** What turns one version into the next. */
export interface ValueMigration {
  /** It reads the values whose keys begin so. */
  readonly prefix: string;
  /** Returns the writes for one value; `undefined` deletes. They may replace this value, and must write no other key with `prefix`. */
  writesFor(key: string, value: never): readonly (readonly [key: string, value: unknown])[];
}

interface AskedInVersion0 {
  readonly request: {
    readonly hash: string;
    readonly statement: {
      readonly payload: { readonly key: string; readonly at: string; readonly to: readonly string[] };
    };
  };
}

interface EntryInVersion1 {
  readonly payload: {
    readonly message?: {
      readonly body: unknown[];
      readonly at: number;
      readonly after?: object;
      readonly copyOf?: string;
    };
  };
}

/** A store without a number has version 0, and the present version is the length of this list. */
export const VALUE_MIGRATIONS: readonly ValueMigration[] = [
  // Some approvals of version 0 are missing from the index by addressee.
  {
    prefix: "approvals/asked/",
    writesFor(_, { request: { hash, statement } }: AskedInVersion0) {
      const { key, at, to } = statement.payload;
      const place = `${sortable(Date.parse(at))}/${hash}`;
      return to.map((addressee) => [`approvals/sorted/addressee/${encodeURIComponent(addressee)}/${place}`, key]);
    },
  },
  // A waiting message of version 1 has the fields of its posts, and not their content. It stays a plain post.
  {
    prefix: "delivery/entries/",
    writesFor(key, entry: EntryInVersion1) {
      if (entry.payload.message === undefined) return [];
      const { body, at, after, copyOf } = entry.payload.message;
      const content = [...body, { type: "data", value: { conclave: "context", at, after: null } }];
      // A copy for the own user's devices expires. They would take it as a message to themselves.
      return [[key, { ...entry, ...(copyOf && { until: 0 }), payload: { kind: "message", content, after } }]];
    },
  },
];
