/** The threads' view of the outbox: it bounds their messages, and caches those that no device has yet. */
import type { Endpoint } from "../../endpoint/index.js";
import { type Destination, type Entry, INDEX, type MessagePayload } from "../../rules/delivery/entry.js";
import { ConclaveError } from "../../rules/errors.js";
import type { EndpointEvent } from "../../rules/events.js";
import { RECORDS } from "../../rules/messages/keys.js";
import type { Outgoing } from "../../rules/threads/outgoing.js";
import { CoalescingTask } from "../../rules/util/coalescing_task.js";
import { settlementOf } from "../../rules/util/settlement.js";
import { Outbox } from "../delivery/outbox.js";
import { scan } from "../tables/table.js";

/** How many messages may be unsent. One member cannot take the room of all. */
const UNSENT_MAX = { forOne: 256, inAll: 4_096 };

type UnsentEntry = Entry & { readonly payload: MessagePayload };

const outgoingIn = ({ payload, ...entry }: UnsentEntry): Outgoing => ({ ...entry, content: payload.content });

export class Unsent {
  readonly #endpoint: Endpoint;
  readonly #outbox: Outbox;
  readonly #reads = new CoalescingTask(() => this.#read());
  /** Settles when the latest `add` has. */
  #adding: Promise<unknown> = Promise.resolve();
  /** The entries by their names, without those that have changed since they were read. */
  readonly #cache = new Map<string, Promise<Entry | undefined>>();

  constructor(endpoint: Endpoint) {
    this.#endpoint = endpoint;
    this.#outbox = endpoint.part(Outbox);
  }

  /** Follows the changes of any tab. Returns whether the event may have changed the unsent messages. */
  take(event: EndpointEvent): boolean {
    if (event.kind === "missed") this.#cache.clear();
    if (event.kind === "value" && event.key.startsWith(RECORDS)) this.#outbox.recheck();
    const name = event.kind === "value" ? this.#outbox.store.entries.nameOf(event.key) : undefined;
    if (name !== undefined) this.#cache.delete(name);
    return name !== undefined;
  }

  /** Returns the messages, oldest first. */
  async read(): Promise<Outgoing[]> {
    return (await this.#reads.run()).map(outgoingIn);
  }

  /**
   * Runs `store`, behind the earlier calls, if there is room for another message to these destinations. It gets the `order` that its
   * entries must follow.
   */
  async add(to: readonly Destination[], store: (after: number | undefined) => Promise<unknown>): Promise<void> {
    const add = async (): Promise<void> => {
      const unsent = await this.#reads.run();
      const isFull = (one: Destination) => unsent.filter((entry) => entry.to === one).length >= UNSENT_MAX.forOne;
      if (to.some(isFull) || unsent.length >= UNSENT_MAX.inAll)
        throw new ConclaveError("certification-unavailable", "too many messages are waiting", { retryable: true });
      await store(unsent.at(-1)?.order);
    };
    const adding = this.#adding.then(add);
    this.#adding = settlementOf(adding);
    return adding;
  }

  /** Resolves when every message that was added has had an attempt. */
  async flush(): Promise<void> {
    await this.#adding;
    await this.#outbox.flush();
  }

  async discard(isMeant: (outgoing: Outgoing) => boolean): Promise<void> {
    for (const entry of await this.#reads.run())
      if (isMeant(outgoingIn(entry))) await this.#outbox.remove(entry.to, "message", entry.key);
  }

  async #read(): Promise<UnsentEntry[]> {
    const entries: UnsentEntry[] = [];
    try {
      for await (const { target } of scan(this.#endpoint, INDEX.unsent)) {
        const reading = this.#cache.get(target) ?? this.#outbox.store.entries.find(target);
        this.#cache.set(target, reading);
        const entry = await reading;
        if (entry?.audience === "first") entries.push(entry as UnsentEntry);
        else this.#cache.delete(target);
      }
    } catch (thrown) {
      this.#cache.clear();
      throw thrown;
    }
    return entries;
  }
}
