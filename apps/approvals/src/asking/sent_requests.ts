/**
 * A request for approval must survive a restart of the agent that has asked. This is the repository of the approval requests that this
 * endpoint has sent. It has two tables: one `Asked` for each request, and one `Recipient` for each device that a request goes to.
 * `asking/rules/asked.ts` defines both records and their indexes.
 *
 * It also limits the open requests of each addressee, and of each *causer*: the user or agent whose act has led to a request. It notifies
 * listeners of changes. With a `ReceiptKeeper`, an approval that has left the tables is read from there.
 */
import { type AgentAddress, ConclaveError } from "@conclave/client";
import type { Party } from "@conclave/client/app";
import { type ExtendedEndpoint, KeyedQueue, sortable } from "@conclave/client/extension";
import type { Budget } from "../delivery/device_queue.js";
import type { ApprovalLimits } from "../delivery/rules/limits.js";
import type { Owner } from "../statements/rules/status.js";
import { scan, Table } from "../tables/table.js";
import type { ReceiptKeeper } from "./receipt_keeper.js";
import {
  type Asked,
  belongsTo,
  handingOver,
  INDEX,
  indexesOfAsked,
  indexesOfRecipient,
  type Recipient,
  workIndexesOf,
} from "./rules/asked.js";
import type { Stored } from "./rules/planner.js";

type Listener = (key: string | undefined) => void;

const ASKED = {
  prefix: "approvals/asked/",
  indexesOf: indexesOfAsked,
  targetOf: ({ request }: Asked) => request.statement.payload.key,
};

/** Who makes a new request, and the parties whose limits it counts against. */
export interface Parties {
  readonly owner: Owner;
  readonly to: readonly Party[];
  readonly causer: Party | undefined;
}

/** A limit on the open requests in an index. */
interface OpenLimit {
  readonly index: string;
  readonly max: number;
  /** Completes the sentence "… 100 open requests". */
  readonly subject: string;
}

/** The target of each index entry is an approval's key. */
export class SentRequests {
  /** Only a Durable Object has one. */
  readonly keeper: ReceiptKeeper | undefined;

  readonly #endpoint: ExtendedEndpoint;
  readonly #limits: ApprovalLimits;
  readonly #budget: Budget | undefined;
  /** The same table as `#asked`, but under the store's quota. That refuses only new requests, so that an open one can always end. */
  readonly #newlyAsked: Table<Asked>;
  readonly #asked: Table<Asked>;
  readonly #recipients: Table<Recipient>;
  readonly #listeners = new Set<Listener>();
  readonly #creations = new KeyedQueue<string>();
  /**
   * For the key of each request that is not stored yet, the indexes whose limits it counts against. Calls that run side by side must count
   * each other.
   */
  readonly #making = new Map<string, readonly string[]>();

  constructor(
    endpoint: ExtendedEndpoint,
    limits: ApprovalLimits,
    keeper: ReceiptKeeper | undefined,
    budget: Budget | undefined,
  ) {
    this.keeper = keeper;
    this.#budget = budget;
    this.#endpoint = endpoint;
    this.#limits = limits;
    const layout = { ...ASKED, indexesOf: keeper ? workIndexesOf : indexesOfAsked };
    this.#newlyAsked = new Table(endpoint.values, layout);
    this.#asked = new Table(endpoint.exemptValues, layout);
    this.#recipients = new Table(endpoint.exemptValues, {
      prefix: "approvals/lines/", // The stored name of the recipients.
      indexesOf: indexesOfRecipient,
      targetOf: ({ key }) => key,
    });
  }

  /** Tells the listeners of changes until the endpoint ends. */
  start(): void {
    void this.#follow();
  }

  async find(key: string): Promise<Asked | undefined> {
    return (await this.#asked.find(key)) ?? this.keeper?.findEnded(key);
  }

  /** Whether the tables have the approval. */
  async has(key: string): Promise<boolean> {
    return (await this.#asked.find(key)) !== undefined;
  }

  /** Yields the approvals that the tables have. */
  all(): AsyncIterable<Asked> {
    return this.#asked.scan("");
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
   * @throws `resource-exhausted`, before it calls `make`, if a party has too many open requests, or the payer has used up its budget.
   */
  findOrCreate(key: string, parties: Parties, make: () => Promise<Asked>): Promise<Asked> {
    return this.#creations.run(key, async () => {
      const found = await this.find(key);
      if (found !== undefined) return found;
      await this.keeper?.requireFree(parties.owner, key);
      this.#requireBudget(parties.causer ?? this.#endpoint.address);
      const ahead = [...this.#making];
      const limits = this.#limitsOf(parties);
      this.#making.set(
        key,
        limits.map(({ index }) => index),
      );
      try {
        for (const limit of limits) {
          const unstored = ahead.flatMap(([other, indexes]) => (indexes.includes(limit.index) ? other : []));
          await this.#requireRoom(limit, new Set(unstored));
        }
        const made = await make();
        if (made.ending !== undefined) return made;
        const store = () => this.#newlyAsked.change(key, (stored = made) => stored);
        return await (this.keeper?.add(made, store) ?? store());
      } finally {
        this.#making.delete(key);
      }
    });
  }

  #requireBudget(payer: Party): void {
    if (this.#budget?.allows(payer, "request") !== false) return;
    const message = `${payer} has used up its budget for this agent's posts: ask again on the next day of UTC`;
    throw new ConclaveError("resource-exhausted", message, { retryable: true });
  }

  #limitsOf({ to, causer }: Parties): OpenLimit[] {
    const { address } = this.#endpoint;
    const ofAddressees = to.map((one) => ({
      index: INDEX.openFor(one),
      max: this.#limits.openPerAddressee,
      subject: `${one} has`,
    }));
    if (causer === undefined || causer === address) return ofAddressees;
    return [
      { index: INDEX.causedBy(causer), max: this.#limits.openPerCauser, subject: `${causer} has caused` },
      ...ofAddressees,
    ];
  }

  /** Pass as `open` the keys of the requests that are being created and not stored yet. */
  async #requireRoom({ index, max, subject }: OpenLimit, open: Set<string>): Promise<void> {
    const now = await this.#endpoint.checkedNow();
    for await (const { target } of scan(this.#endpoint, index, sortable(now))) open.add(target);
    if (open.size < max) return;
    const message = `${subject} ${max} open requests: wait until one ends, or withdraw one`;
    throw new ConclaveError("resource-exhausted", message, { retryable: true });
  }

  /** Like `get` for an approval of `owner`, but first waits for the calls of `findOrCreate` that have begun with this key. */
  async getWhenCreated(owner: Owner, key: string): Promise<Asked> {
    await this.#creations.drained([key]);
    const asked = await this.findOwned([owner], key);
    if (asked === undefined && (await this.keeper?.find([owner], key))?.status === "lost")
      throw new ConclaveError(
        "not-found",
        "the request is lost: a former agent has made it, and only that agent could end it",
      );
    return present(asked);
  }

  /**
   * An approval that only the receipt store has does not change.
   *
   * @throws `not-found`
   */
  async change(key: string, change: (asked: Asked) => Asked): Promise<Asked> {
    return (await this.#asked.change(key, (asked) => asked && change(asked))) ?? this.get(key);
  }

  /**
   * Counts an attempt to hand an approval's result over, and sets the time of the next.
   *
   * @throws `not-found`
   */
  async countHandOver(key: string): Promise<void> {
    const now = await this.#endpoint.checkedNow();
    await this.change(key, (asked) => handingOver(asked, now));
  }

  /** Deletes an approval that the receipt store has. Its record goes last, so a crash leaves it to be deleted again. */
  async remove(asked: Asked): Promise<void> {
    for (const recipient of await this.recipientsOf(asked)) await this.removeRecipient(recipient);
    // An earlier release has written all indexes.
    await new Table(this.#endpoint.exemptValues, ASKED).change(ASKED.targetOf(asked), () => undefined);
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

  async removeRecipient({ id, device }: Recipient): Promise<void> {
    await this.#recipients.change(`${id}/${device}`, () => undefined);
  }

  /** Yields the recipients of all approvals that the tables have. */
  allRecipients(): AsyncIterable<Recipient> {
    return this.#recipients.scan("");
  }
}

function present(asked: Asked | undefined): Asked {
  if (asked === undefined) throw new ConclaveError("not-found", "you have asked for no approval with this key");
  return asked;
}
