/** The threads' view of the outbox: it adds their messages, and caches those that no device has yet. */
import type { Endpoint } from "../../endpoint/index.js";
import { type Entry, INDEX, type MessagePayload } from "../../rules/delivery/entry.js";
import { ConclaveError } from "../../rules/errors.js";
import type { EndpointEvent } from "../../rules/events.js";
import { isGroup } from "../../rules/threads/address.js";
import type { Outgoing } from "../../rules/threads/outgoing.js";
import { CoalescingTask } from "../../rules/util/coalescing_task.js";
import { settlementOf } from "../../rules/util/settlement.js";
import { END_OF_TIME } from "../../rules/util/time.js";
import { Outbox } from "../delivery/outbox.js";
import { scan } from "../tables/table.js";
import { endingOf } from "./ending.js";

/** How many messages may be unsent. One thread cannot take the room of all. */
const UNSENT_MAX = { inThread: 256, inAll: 4_096 };

type UnsentEntry = Entry & { readonly payload: MessagePayload };

/** The key of a message in the outbox, and for `sendOnce` in each conversation. */
export const messageKey = (id: string): string => `threads/${id}`;

const outgoingIn = ({ to, payload, refusal }: UnsentEntry): Outgoing => ({ ...payload.message, thread: to, refusal });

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
    const name = event.kind === "value" ? this.#outbox.store.entries.nameOf(event.key) : undefined;
    if (name !== undefined) this.#cache.delete(name);
    return name !== undefined;
  }

  /** Returns the messages, oldest first. */
  async read(): Promise<Outgoing[]> {
    return (await this.#reads.run()).map(outgoingIn);
  }

  /** Resolves when a message is stored, behind those of earlier calls. It is posted in the background. */
  async add(outgoing: Outgoing): Promise<void> {
    const adding = this.#adding.then(() => this.#add(outgoing));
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

  async #add({ thread, ...message }: Outgoing): Promise<void> {
    const [{ user, address }, unsent] = [this.#endpoint, await this.#reads.run()];
    if (unsent.filter(({ to }) => to === thread).length >= UNSENT_MAX.inThread || unsent.length >= UNSENT_MAX.inAll)
      throw new ConclaveError("certification-unavailable", "too many messages are waiting", { retryable: true });
    if ((await endingOf(this.#endpoint, thread)).isEnded)
      throw new ConclaveError(
        "certification-unavailable",
        "the thread has ended, because too many of its devices are retired",
      );
    const payload = {
      kind: "message",
      message,
      copyTo: isGroup(thread) || thread === user ? undefined : user,
    } as const;
    const entry = { to: thread, key: messageKey(message.id), payload, until: END_OF_TIME, payer: address };
    await this.#outbox.add({ ...entry, audience: "first" }, unsent.at(-1)?.order);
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
