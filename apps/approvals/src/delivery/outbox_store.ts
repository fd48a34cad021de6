/**
 * What waits for a user must survive a restart. So the outbox has two tables: the waiting posts (*entries*), and for each user or agent a
 * *mailbox*, which records its devices and why they wait.
 */
import type { Party } from "@conclave/client/app";
import { type ExtendedEndpoint, toBase64url } from "@conclave/client/extension";
import { scan, Table } from "../tables/table.js";
import { INDEX, indexesOfEntry, type Kind, nameOf, type OutboxEntry } from "./rules/entry.js";
import { type Attempt, indexesOfMailbox, type Mailbox, newMailbox } from "./rules/mailbox.js";

/** All keys of the outbox in the endpoint's key-value store begin so. */
export const OUTBOX_PREFIX = "delivery/";

const nameOfEntry = ({ box, payload, key }: OutboxEntry): string => nameOf(box, payload.kind, key);

const ENTRIES = { prefix: `${OUTBOX_PREFIX}entries/`, indexesOf: indexesOfEntry, targetOf: nameOfEntry };

/** The name of a destination's mailbox. */
export async function boxOf(to: Party): Promise<string> {
  const hash = await crypto.subtle.digest("SHA-256", new TextEncoder().encode(to));
  return toBase64url(new Uint8Array(hash, 0, 16));
}

/** Only a new message counts against the store's quota. Everything else belongs to work that the quota has admitted. */
export class OutboxStore {
  readonly entries: Table<OutboxEntry>;
  readonly mailboxes: Table<Mailbox>;
  readonly #endpoint: ExtendedEndpoint;
  readonly #newMessages: Table<OutboxEntry>;

  constructor(endpoint: ExtendedEndpoint) {
    this.#endpoint = endpoint;
    this.#newMessages = new Table(endpoint.values, ENTRIES);
    this.entries = new Table(endpoint.exemptValues, ENTRIES);
    this.mailboxes = new Table(endpoint.exemptValues, {
      prefix: `${OUTBOX_PREFIX}mailboxes/`,
      indexesOf: indexesOfMailbox,
      targetOf: ({ box }) => box,
    });
  }

  /** Stores an entry, unless its key has one. */
  async add(entry: OutboxEntry): Promise<void> {
    const table = entry.payload.kind === "message" ? this.#newMessages : this.entries;
    await table.change(nameOfEntry(entry), (stored = entry) => stored);
  }

  /** Changes or deletes an entry, if it is still stored. */
  async change(entry: OutboxEntry, change: (stored: OutboxEntry) => OutboxEntry | undefined): Promise<void> {
    await this.entries.change(nameOfEntry(entry), (stored) => stored && change(stored));
  }

  /** Returns the stored mailbox, or a new one. */
  async mailboxOf(to: Party): Promise<Mailbox> {
    const box = await boxOf(to);
    return (await this.mailboxes.find(box)) ?? newMailbox(to, box);
  }

  /** Changes or deletes a mailbox. `seen` says which. */
  changeMailbox(seen: Mailbox, change: (stored: Mailbox) => Mailbox | undefined): Promise<Mailbox | undefined> {
    return this.mailboxes.change(seen.box, (stored = newMailbox(seen.to, seen.box)) => change(stored));
  }

  /** Yields the entries of an index in its order. */
  async *entriesIn(index: string): AsyncGenerator<OutboxEntry, undefined> {
    for await (const { target } of scan(this.#endpoint, index)) {
      const entry = await this.entries.find(target);
      if (entry !== undefined) yield entry;
    }
  }

  /** The entries of a mailbox that have had no attempt yet, oldest first. */
  async unsettledIn(box: string): Promise<OutboxEntry[]> {
    const entries = [];
    for await (const entry of this.entriesIn(INDEX.unsettled(box))) entries.push(entry);
    return entries;
  }

  async contentsOf(box: string): Promise<Attempt["has"]> {
    if ((await this.someEntryIn(box, "request")) !== undefined) return "requests";
    return (await this.someEntryIn(box)) === undefined ? "nothing" : "entries";
  }

  async isEmpty(): Promise<boolean> {
    return (await this.entries.scan("").next()).value === undefined;
  }

  /** One of a mailbox's entries, if it has any; with `kind`, one of that kind. */
  async someEntryIn(box: string, kind?: Kind): Promise<OutboxEntry | undefined> {
    return (await this.entries.scan(kind ? nameOf(box, kind, "") : `${box}/`).next()).value;
  }
}
