/**
 * A new release must read the *values* that an older one has written to `Endpoint.values`, the agent's key-value store. These are the
 * migrations, also for the values of `@conclave/approvals`, because a store has one version. Does no I/O.
 *
 * Append a migration when an older release's values would be misread, or an older release would misread the new ones. A migration
 * spells out its keys and types, because those of the other rules change with later versions.
 */
import { sortable } from "./util/time.js";

/** What turns one version into the next. */
export interface ValueMigration {
  /** It reads the values whose keys begin so. */
  readonly prefix: string;
  /** A value stays as it is if some key begins with one of these prefixes. */
  keptBy?(value: never): readonly string[];
  /** Returns the writes for one value; `undefined` deletes. They may replace this value, and must write no other key with `prefix`. */
  writesFor(key: string, value: never): readonly (readonly [key: string, value: unknown])[];
}

/** An approval that this agent has asked for. */
interface AskedInVersion0 {
  readonly request: {
    readonly hash: string;
    readonly statement: {
      readonly payload: { readonly key: string; readonly at: string; readonly to: readonly string[] };
    };
  };
}

/** An *entry* of the outbox: a post that waits to reach a user's devices. */
interface EntryInVersion1 {
  readonly payload: {
    readonly message?: {
      readonly body: unknown[];
      readonly at: number;
      readonly after?: object;
    };
  };
}

interface EntryInVersion2 {
  readonly box: string;
  readonly key: string;
  readonly order: number;
  readonly payload: { readonly kind: string };
  readonly waiting: object;
}

/** The outbox's state for one recipient, `to`. `box` stands for that recipient in keys. */
interface MailboxInVersion2 {
  readonly to: string;
  readonly box: string;
  readonly lookup?: string;
  readonly waits: Readonly<Record<string, string>>;
  readonly retry?: { readonly at: number };
  readonly reviewAt?: number;
}

/** Deletes a record of the outbox, and its rows in the indexes. */
const outboxDeletions = (key: string, rows: readonly string[]) =>
  [key, ...rows.map((row) => `delivery/sorted/${row}`)].map((deleted) => [deleted, undefined] as const);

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
  // A waiting message of version 1 has the fields of its posts, and not their content.
  {
    prefix: "delivery/entries/",
    writesFor(key, entry: EntryInVersion1) {
      if (entry.payload.message === undefined) return [];
      const { body, at, after } = entry.payload.message;
      const content = [...body, { type: "data", value: { conclave: "context", at, after: null } }];
      return [[key, { ...entry, payload: { kind: "message", content, after } }]];
    },
  },
  // The next three delete what 0.4.0 has stored for *threads*, a second message protocol, which was removed. First their copies of
  // messages, cursors and quotas.
  { prefix: "threads/", writesFor: (key) => [[key, undefined]] },
  // Then their unsent messages and signals. The only other message in the outbox is the reply of `onApproval`.
  {
    prefix: "delivery/entries/",
    writesFor(name, { box, key, order, payload, waiting }: EntryInVersion2) {
      if (payload.kind !== "message" || key.startsWith("reply-")) return [];
      const queues = Object.keys(waiting).map(
        (device) => `queue/${box}/${device.startsWith("group:") ? "" : device}/2`,
      );
      const indexes = [...queues, `due/${sortable(0)}/${box}`, "unsent"];
      const rows = indexes.map((index) => `${index}/${sortable(order)}/${key}`);
      return outboxDeletions(name, rows);
    },
  },
  // Then the mailboxes that no approval uses.
  {
    prefix: "delivery/mailboxes/",
    keptBy: ({ to, box }: MailboxInVersion2) => [
      `delivery/entries/${box}/`,
      `approvals/sorted/addressee/${encodeURIComponent(to)}/`,
    ],
    writesFor(name, { box, lookup, waits, retry, reviewAt }: MailboxInVersion2) {
      const indexes = [
        ...(retry === undefined ? [] : [`due/${sortable(retry.at)}`]),
        ...(reviewAt === undefined ? [] : [`review/${sortable(reviewAt)}`]),
        ...[lookup ?? [], Object.values(waits)].flat().map((reason) => `waiting/${reason}`),
      ];
      const rows = indexes.map((index) => `${index}/${box}`);
      return outboxDeletions(name, rows);
    },
  },
];
