/**
 * What all threads of an endpoint share: one snapshot of its conversations, unsent messages and unread posts, and the events that
 * make them read again. `contents.ts` reads one thread from a snapshot.
 *
 * An event only causes a read, and is never applied to a snapshot. So a tab that missed events is right again after the next one.
 */
import type { Endpoint } from "../../endpoint/index.js";
import type { EndpointEvent } from "../../rules/events.js";
import { errorFields } from "../../rules/log/line.js";
import { othersIn } from "../../rules/threads/address.js";
import { addressesIn, Overview } from "../../rules/threads/overview.js";
import type { Party } from "../../rules/threads/types.js";
import type { Address, AgentAddress } from "../../rules/types.js";
import { abortable } from "../../rules/util/abort.js";
import { CoalescingTask } from "../../rules/util/coalescing_task.js";
import { fullSenders } from "../messages/quotas.js";
import { Reader } from "../messages/reader.js";
import type { People } from "./people.js";
import { type Unacknowledged, Unread, type UnreadPosts } from "./unread.js";
import { Unsent } from "./unsent.js";

/** How long `load` waits for the messages that have arrived, and are being checked. */
const READING_LIMIT = { ms: 3_000, late: () => new Error("the new messages are not checked yet") };

/** These change no thread. */
const IRRELEVANT: readonly EndpointEvent["kind"][] = ["storage", "push", "limit", "refusal", "key-change"];

/** The data that is read once and shared by all threads. */
export interface StoreSnapshot {
  readonly overview: Overview;
  /** Read after `overview`, so it has every delivery of the posts that `overview` counts, and perhaps later ones. */
  readonly unread: UnreadPosts;
  /** The deliveries up to this sequence were read before `overview`, so it counts their posts. */
  readonly countedSequence: number;
}

interface Watcher {
  onChange(): void;
  onClose?(): void;
}

export class Source {
  readonly endpoint: Endpoint;
  readonly people: People;
  readonly unsent: Unsent;
  readonly unread: Unread;
  #isClosed = false;
  readonly #watchers = new Set<Watcher>();
  readonly #snapshots = new CoalescingTask(() => this.#readSnapshot());
  #countedSequence = -1;

  /** `peopleOf` gets the function to call when a user's devices have changed. */
  constructor(endpoint: Endpoint, peopleOf: (onChange: () => void) => People) {
    this.endpoint = endpoint;
    this.people = peopleOf(() => this.changed());
    this.unsent = new Unsent(endpoint);
    this.unread = new Unread(endpoint);
    void this.#follow();
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  watch(watcher: Watcher): () => void {
    this.#watchers.add(watcher);
    return () => void this.#watchers.delete(watcher);
  }

  changed(): void {
    for (const watcher of this.#watchers) watcher.onChange();
  }

  /** Lets the posts that have arrived become rows. Never rejects. */
  async untilRead(): Promise<void> {
    const { clock, log } = this.endpoint;
    await clock
      .withDeadline(READING_LIMIT, undefined, (signal) => abortable(this.endpoint.part(Reader).flush(), signal))
      .catch((error: unknown) => log.debug("thread read early", errorFields(error)));
  }

  snapshot(): Promise<StoreSnapshot> {
    return this.#snapshots.run();
  }

  async #readSnapshot(): Promise<StoreSnapshot> {
    const { endpoint } = this;
    const countedSequence = Math.max(
      this.#countedSequence,
      (await this.unread.read()).deliveries.at(-1)?.sequence ?? -1,
    );
    this.#countedSequence = countedSequence;
    const outgoing = await this.unsent.read();
    const { state } = endpoint;
    const [conversations, invitations, contacts, full] = await Promise.all([
      endpoint.conversations(),
      endpoint.invitations(),
      endpoint.contacts(),
      fullSenders(endpoint),
    ]);
    const inventory = { outgoing, state, conversations, invitations, contacts, fullSenders: full };
    const blocked = contacts.flatMap(({ agent, standing }) => (standing === "blocked" ? [agent] : []));
    const parties = await this.#partiesIn([...addressesIn(inventory), ...blocked]);
    const overview = new Overview(inventory, endpoint.address, this.people.own, parties);
    const unread = await this.unread.read();
    const isDone = ({ hash, kind, author }: Unacknowledged) =>
      unread.seen.has(hash) || kind === "quiet" || (kind === "hello" && overview.partyOf(author) === overview.own);
    // If this fails, the next snapshot tries again. An object's inbox belongs to its `Server`.
    if (!state.connection.isReadOnly && endpoint.conversationCache === undefined)
      this.unread.acknowledge(unread.deliveries.filter(isDone)).catch(endpoint.log.onFailure("acknowledging posts"));
    return { overview, unread, countedSequence };
  }

  async #partiesIn(addresses: readonly Address[]): Promise<Map<AgentAddress, Party>> {
    const parties = new Map<AgentAddress, Party>();
    for (const agent of new Set(addresses.flatMap((address) => othersIn(address, this.endpoint.address)))) {
      const party = await this.people.partyOf(agent);
      if (party !== undefined) parties.set(agent, party);
    }
    return parties;
  }

  async #follow(): Promise<void> {
    for await (const event of this.endpoint.events()) {
      const isAboutUnsent = this.unsent.take(event);
      this.unread.take(event);
      if (event.kind === "value" ? isAboutUnsent || event.key.startsWith("threads/") : !IRRELEVANT.includes(event.kind))
        this.changed();
    }
    this.#isClosed = true;
    for (const watcher of this.#watchers) watcher.onClose?.();
  }
}
