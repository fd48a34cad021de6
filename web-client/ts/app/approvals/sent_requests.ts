/**
 * The repository of the approval requests that this endpoint has sent. It has two tables: one `Asked` for each request, and one
 * `Recipient` for each device that a request goes to. `rules/approvals/asked.ts` defines both records and their indexes.
 *
 * It also enforces the limits for each addressee when a request is created, and notifies listeners of changes.
 */
import type { Endpoint } from "../../endpoint/index.js";
import {
  type Asked,
  belongsTo,
  INDEX,
  indexesOfAsked,
  indexesOfRecipient,
  isOpenAt,
  type Recipient,
  OPEN_MAX,
  type Owner,
} from "../../rules/approvals/asked.js";
import type { Stored } from "../../rules/approvals/planner.js";
import { sortable } from "../../rules/approvals/times.js";
import type { Party } from "../../rules/content/statement.js";
import { ConclaveError } from "../../rules/errors.js";
import type { AgentAddress, Content } from "../../rules/types.js";
import { KeyedQueue } from "../../rules/util/keyed_queue.js";
import { type Entry, scan, Table, timeIn } from "./table.js";

type Listener = (key: string | undefined) => void;

/** A daily quota for the posts to one addressee. When it is used up, new requests are refused, but outcomes are still sent. */
export interface Budget {
  isUsedUp(addressee: Party): boolean;
  /** Counts a post that is stored for one of the addressee's devices. */
  chargeAddressee(addressee: Party, content: Content): void;
}

/** The target of each index entry is an approval's key. */
export class SentRequests {
  /** Only an `AgentObject` has one. */
  budget: Budget | undefined;

  readonly #endpoint: Endpoint;
  readonly #asked: Table<Asked>;
  readonly #recipients: Table<Recipient>;
  readonly #listeners = new Set<Listener>();
  readonly #creations = new KeyedQueue<string>();
  /** The addressees of the requests that are not stored yet, by key. Calls that run side by side must count each other. */
  readonly #making = new Map<string, readonly Party[]>();

  constructor(endpoint: Endpoint) {
    this.#endpoint = endpoint;
    this.#asked = new Table(endpoint, {
      prefix: "approvals/asked/",
      indexesOf: indexesOfAsked,
      targetOf: ({ request }) => request.statement.payload.key,
    });
    this.#recipients = new Table(endpoint, {
      prefix: "approvals/lines/", // The stored name of the recipients.
      indexesOf: indexesOfRecipient,
      targetOf: ({ key }) => key,
    });
    void this.#follow();
  }

  find(key: string): Promise<Asked | undefined> {
    return this.#asked.find(key);
  }

  /** Like `find`, but only for an approval that belongs to one of `owners`. */
  async findOwned(owners: readonly Owner[], key: string): Promise<Asked | undefined> {
    const asked = await this.find(key);
    return asked && owners.some((owner) => belongsTo(asked, owner)) ? asked : undefined;
  }

  /** @throws `not-found` */
  async get(key: string): Promise<Asked> {
    return present(await this.find(key));
  }

  async read(key: string): Promise<Stored> {
    const asked = await this.get(key);
    return { asked, recipients: await this.recipientsOf(asked) };
  }

  /**
   * Stores what `make` returns, unless the key has an approval. Returns what is stored afterwards, which may be another request.
   *
   * @throws `resource-exhausted`, before it calls `make`, if one of `to` has too many open requests, or has used up its budget.
   */
  findOrCreate(key: string, to: readonly Party[], make: () => Promise<Asked>): Promise<Asked> {
    return this.#creations.run(key, async () => {
      const found = await this.find(key);
      if (found !== undefined) return found;
      const ahead = [...this.#making];
      this.#making.set(key, to);
      try {
        for (const addressee of to) {
          const unstored = ahead.flatMap(([other, others]) => (others.includes(addressee) ? other : []));
          await this.#requireRoom(addressee, new Set(unstored));
        }
        const made = await make();
        return await this.#asked.change(key, (stored = made) => stored);
      } finally {
        this.#making.delete(key);
      }
    });
  }

  /** Throws if the addressee is at a limit. Pass as `open` the keys of its requests that are being created and not stored yet. */
  async #requireRoom(addressee: Party, open: Set<string>): Promise<void> {
    if (this.budget?.isUsedUp(addressee)) {
      const message = `${addressee} has used up its budget for this agent's posts: ask again on the next day of UTC`;
      throw new ConclaveError("resource-exhausted", message, { retryable: true });
    }
    for await (const { sortKey, target } of this.scan(INDEX.to(addressee), sortable(this.#endpoint.now())))
      if (isOpenAt(sortKey)) open.add(target);
    if (open.size < OPEN_MAX) return;
    const message = `${addressee} has ${OPEN_MAX} open requests: wait until one ends, or withdraw one`;
    throw new ConclaveError("resource-exhausted", message, { retryable: true });
  }

  /** Like `get` for an approval of `owner`, but first waits for the calls of `findOrCreate` that have begun with this key. */
  async getWhenCreated(owner: Owner, key: string): Promise<Asked> {
    await this.#creations.drained([key]);
    return present(await this.findOwned([owner], key));
  }

  /** @throws `not-found` */
  change(key: string, change: (asked: Asked) => Asked): Promise<Asked> {
    return this.#asked.change(key, (asked) => change(present(asked)));
  }

  /** Calls `listener` with the key of each approval that any process changes, and with `undefined` if changes may have been missed. */
  watch(listener: Listener): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  async #follow(): Promise<void> {
    for await (const event of this.#endpoint.events()) {
      const key = event.kind === "value" ? this.#asked.nameOf(event.key) : undefined;
      if (key !== undefined || event.kind === "missed") for (const listener of this.#listeners) listener(key);
    }
  }

  recipientsOf({ request }: Asked): Promise<Recipient[]> {
    return this.#recipients.list(`${request.hash}/`);
  }

  findRecipient(id: string, device: AgentAddress): Promise<Recipient | undefined> {
    return this.#recipients.find(`${id}/${device}`);
  }

  /** An upsert: applies `change` to the stored recipient, or else to the given one. */
  changeRecipient(recipient: Recipient, change: (recipient: Recipient) => Recipient): Promise<Recipient> {
    return this.#recipients.change(`${recipient.id}/${recipient.device}`, (stored = recipient) => change(stored));
  }

  /** `index` is one of {@link INDEX}. */
  scan(index: string, after?: string): AsyncGenerator<Entry, undefined> {
    return scan(this.#endpoint, index, after);
  }

  /** The earliest time in an index; `Infinity` if it is empty. */
  async firstTime(index: string): Promise<number> {
    const { value } = await this.scan(index).next();
    return value === undefined ? Infinity : timeIn(value);
  }

  async isEmpty(): Promise<boolean> {
    return (await this.firstTime(INDEX.all)) === Infinity;
  }
}

function present(asked: Asked | undefined): Asked {
  if (asked === undefined) throw new ConclaveError("not-found", "you have asked for no approval with this key");
  return asked;
}
