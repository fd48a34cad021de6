/**
 * The client sends a post to one conversation. But a request for approval must reach every device that a user has while it is open, also a
 * new one or one that is away. This outbox stores an *entry* for each request, outcome and reply, and brings it to those devices. Start at
 * `Outbox.add`, and then at `#follow`.
 *
 * A request passes two stages. `FanOut` looks up the user's devices, and queues it for each. `Sender` posts what each device can take. An
 * outcome or a reply names its devices and skips the first stage, so it never waits for the Registry. For each user or agent, a *mailbox*
 * records the devices and why they wait.
 *
 * This file decides when a stage runs: when an entry is added, and when a device appears, returns, is accepted or has room. A timer
 * covers failures, and the changes that cause no event. No lock is needed, because every tab makes the same posts with the same keys.
 */
import type { AgentAddress, EndpointEvent, UserAddress } from "@conclave/client";
import type { Party } from "@conclave/client/app";
import {
  type Directory,
  type ExtendedEndpoint,
  inParallel,
  isAgent,
  KeyedQueue,
  LIST_AGE_MS_MAX,
  looksLikeDevice,
  type PostWriter,
  userOfKey,
} from "@conclave/client/extension";
import { DueTimer } from "../tables/due_timer.js";
import { firstTime, scan } from "../tables/table.js";
import { Addressees } from "./addressees.js";
import type { OutboxParts } from "./device_queue.js";
import { FanOut, type Lookup } from "./fan_out.js";
import { boxOf, OUTBOX_PREFIX, OutboxStore } from "./outbox_store.js";
import { INDEX, isPaidBy, type Kind, nameOf, type NewEntry, newEntry, withOtherPayer } from "./rules/entry.js";
import { type Obstacle, obstacleOf, withSignOfLife } from "./rules/mailbox.js";
import { RecentSet } from "./rules/recent_set.js";
import { Sender } from "./sender.js";

/** A device can cause one fresh lookup in this time, however often it says hello. */
const HELLO_PAUSE_MS = 10_000;

/** Any stored device list will do. */
const STORED: Lookup = { since: -Infinity, heard: [] };

/** The obstacles that each kind of event may have ended. */
const ENDED_BY = {
  connection: ["pending", "network"],
  contacts: ["blocked", "unreadable"],
  // A Durable Object gets every event of its conversations, but another endpoint may have been open without an outbox.
  missed: ["pending", "network", "blocked", "unreadable", "away", "unaccepted", "suspended", "refused", "no-device"],
} as const;

/** These need a new lookup. */
const OF_THE_REGISTRY: readonly Obstacle[] = ["network", "refused", "suspended", "no-device"];

/** The first attempt to post an entry. It resolves with a failure that no retry will mend, if there was one. It never rejects. */
export interface FirstAttempt {
  readonly result: Promise<unknown>;
}

export class Outbox {
  readonly #endpoint: ExtendedEndpoint;
  readonly #directory: Directory;
  readonly #writer: PostWriter;
  readonly #store: OutboxStore;
  readonly #addressees: Addressees;
  readonly #fanOut: FanOut;
  readonly #sender: Sender;
  readonly #timer: DueTimer;
  readonly #welcomed = new RecentSet<AgentAddress>(HELLO_PAUSE_MS);
  /** Each stage runs once at a time for a destination, and the triggers that arrive meanwhile share one further run. */
  readonly #lookups = new KeyedQueue<Party>();
  readonly #attempts = new KeyedQueue<Party>();
  /** What the next lookup of each destination must satisfy. */
  readonly #wanted = new Map<Party, Lookup>();
  readonly #resumptions = new KeyedQueue<Obstacle>();
  /** The `order` of the newest entry, so that two entries of one millisecond keep their order. */
  #lastOrder = 0;

  constructor(parts: OutboxParts) {
    const { endpoint, directory, writer } = parts;
    this.#endpoint = endpoint;
    this.#directory = directory;
    this.#writer = writer;
    this.#store = new OutboxStore(endpoint);
    this.#addressees = new Addressees(this.#store);
    this.#fanOut = new FanOut(endpoint, directory, this.#store, parts.limits);
    this.#sender = new Sender(parts, this.#store);
    this.#timer = new DueTimer(endpoint, [INDEX.due, INDEX.review], (target) => this.#runDue(target));
  }

  /** Resumes what waits, and follows the endpoint's events until it ends. */
  start(): void {
    const { state, conversationCache } = this.#endpoint;
    if (state.connection.isReadOnly) return;
    void this.#inBackground(this.#timer.run());
    // Only a Durable Object has a cache. Its outbox always runs, so it has missed no event.
    this.#resume(conversationCache === undefined ? ENDED_BY.missed : ["pending"]);
    void this.#follow();
  }

  /**
   * Resolves when the entry is stored, unless its key has one. It is posted in the background.
   *
   * @throws if the store fails, and `quota-exceeded` for a message if the store's quota is used up.
   */
  async add(given: NewEntry): Promise<FirstAttempt> {
    const { to, payload } = given;
    const now = this.#endpoint.clock.now();
    this.#lastOrder = Math.max(now, this.#lastOrder + 1);
    const order = this.#lastOrder;
    await this.#store.add(newEntry(given, await boxOf(to), order));
    // A request that was stored before is not new to the fan-out, which would then see no need for a lookup.
    const attempt = payload.kind === "request" ? this.#deliver(to, { since: now, heard: [] }) : this.#post(to);
    return { result: this.#inBackground(attempt) };
  }

  /** No further device gets the entry. */
  async remove(to: Party, kind: Kind, key: string): Promise<void> {
    await this.#store.entries.change(nameOf(await boxOf(to), kind, key), () => undefined);
  }

  /** Deletes everything that waits for a destination, and its mailbox. */
  async clear(to: Party): Promise<void> {
    const mailbox = await this.#store.mailboxOf(to);
    for await (const entry of this.#store.entries.scan(`${mailbox.box}/`))
      await this.#store.change(entry, () => undefined);
    // Work that has begun would write the mailbox again.
    await this.#lookups.drained([to]);
    await this.#attempts.drained([to]);
    await this.#store.changeMailbox(mailbox, () => undefined);
  }

  /** For a user's erasure: the agent itself pays for the waiting posts that she has caused, so that neither they nor a budget name her. */
  async takeOverPayments(user: UserAddress): Promise<void> {
    for await (const entry of this.#store.entries.scan("")) {
      if (!isPaidBy(entry, user)) continue;
      await this.#store.change(entry, (stored) => withOtherPayer(stored, user, this.#endpoint.address));
      // An attempt that has begun would still charge her.
      await this.#attempts.drained([entry.to]);
    }
  }

  /** A device has announced itself with a `hello` post. It gets its user's entries if the Registry lists it for that user. */
  async welcome(device: AgentAddress): Promise<void> {
    const { clock } = this.#endpoint;
    const isRepeated = this.#welcomed.has(device, clock.monotonic());
    if (!isRepeated) this.#welcomed.add(device, clock.monotonic());
    const since = clock.now() - (isRepeated ? HELLO_PAUSE_MS : 0);
    const user = await this.#userToServe(device);
    if (user === undefined || (await this.#directory.findRetired(device)) !== undefined) return;
    await this.#heardFrom(user, device, since);
  }

  /** Why the entries for a destination wait. */
  async obstacleFor(to: Party): Promise<Obstacle> {
    return obstacleOf(await this.#store.mailboxOf(to));
  }

  /** When the endpoint must be open for a retry. The daily lookup of new devices waits until it is open anyway. */
  dueAt(): Promise<number> {
    return firstTime(this.#endpoint, INDEX.due);
  }

  async #follow(): Promise<void> {
    for await (const event of this.#endpoint.events()) this.#take(event);
    this.#timer.stop();
  }

  #take(event: EndpointEvent): void {
    if (event.kind === "post" && event.stage === "certified" && isAgent(event.address))
      void this.#inBackground(this.#certifiedBy(event.address));
    const isOnline = event.kind === "connection" && event.state === "online";
    if (isOnline) this.#resume(ENDED_BY.connection);
    if (event.kind === "contacts" || (event.kind === "quota" && event.usedUpBy === null))
      this.#resume(ENDED_BY.contacts);
    if (event.kind === "missed") {
      this.#addressees.invalidate();
      this.#resume(ENDED_BY.missed);
    }
    // A connection brings the deployment's time, and follows a sleep.
    if (isOnline || event.kind === "missed" || (event.kind === "value" && event.key.startsWith(OUTBOX_PREFIX)))
      this.#timer.update();
    const user = event.kind === "value" ? userOfKey(event.key) : undefined;
    if (user !== undefined) void this.#inBackground(this.#listChanged(user));
  }

  /** Any code may have looked the user up, or accepted a device. */
  async #listChanged(user: UserAddress): Promise<void> {
    await this.#lookups.drained([user]);
    if ((await this.#store.someEntryIn(await boxOf(user))) !== undefined) await this.#deliver(user, STORED);
  }

  /** A direct conversation certifies a post only while its other member is there. So that device is back, and has room. */
  async #certifiedBy(device: AgentAddress): Promise<void> {
    const endpoint = this.#endpoint;
    this.#sender.heard(device);
    const user = await this.#userToServe(device);
    if (user !== undefined) await this.#heardFrom(user, device, endpoint.clock.now() - LIST_AGE_MS_MAX);
    // A device can also be written to by its own address.
    if ((await this.#store.someEntryIn(await boxOf(device))) !== undefined) await this.#post(device);
  }

  /**
   * Looks a device's user up only if an entry may wait for that user. A later entry makes its own lookup. A stranger's post would
   * otherwise store her devices, and `settled` and a sign-out would wait for that lookup.
   */
  async #userToServe(device: AgentAddress): Promise<UserAddress | undefined> {
    const { conversationCache, userRegistry } = this.#endpoint;
    const stored = await this.#directory.storedUserOf(device);
    if (stored !== undefined || !looksLikeDevice(device) || (await this.#store.isEmpty())) return stored;
    // A Durable Object looks every sender up for `onMessage`, and must not read all its entries at a wake.
    const mayWait =
      conversationCache !== undefined || (await this.#addressees.has(await userRegistry.principalOf(device)));
    return mayWait ? this.#directory.userOf(device) : undefined;
  }

  async #heardFrom(user: UserAddress, device: AgentAddress, since: number): Promise<void> {
    // An attempt that has begun before this sign of life may still drop the device from the mailbox.
    await this.#attempts.drained([user]);
    const mailbox = await this.#store.mailboxOf(user);
    if (mailbox.silent?.includes(device))
      await this.#store.changeMailbox(mailbox, (stored) => withSignOfLife(stored, device));
    if ((await this.#store.someEntryIn(mailbox.box)) === undefined) return;
    await (mailbox.devices.includes(device) ? this.#post(user) : this.#deliver(user, { since, heard: [device] }));
  }

  /** Tries the mailboxes again that wait for one of these reasons. */
  #resume(reasons: readonly Obstacle[]): void {
    const resumeAll = async (): Promise<void> => {
      for (const reason of reasons) await this.#resumptions.join(reason, () => this.#retryAll(reason));
    };
    void this.#inBackground(resumeAll());
  }

  async #retryAll(reason: Obstacle): Promise<void> {
    const since = OF_THE_REGISTRY.includes(reason) ? this.#endpoint.clock.now() : STORED.since;
    await inParallel(scan(this.#endpoint, INDEX.waiting(reason)), async ({ target }) => {
      const mailbox = await this.#store.mailboxes.find(target);
      if (mailbox !== undefined) await this.#inBackground(this.#deliver(mailbox.to, { since, heard: [] }));
    });
  }

  /** `target` names a mailbox, or an entry that has had no attempt. An earlier target's work may have served it already. */
  async #runDue(target: string): Promise<void> {
    const { entries, mailboxes } = this.#store;
    const { clock } = this.#endpoint;
    const [entry, mailbox] = await Promise.all([entries.find(target), mailboxes.find(target)]);
    if (entry !== undefined && entry.stage !== "settled") await this.#inBackground(this.#deliver(entry.to, STORED));
    const now = await this.#endpoint.checkedNow();
    if (mailbox !== undefined && Math.min(mailbox.retry?.at ?? Infinity, mailbox.reviewAt ?? Infinity) <= now)
      await this.#inBackground(this.#deliver(mailbox.to, { since: clock.now(), heard: [] }));
  }

  /** Runs both stages. */
  async #deliver(to: Party, { since, heard }: Lookup): Promise<unknown> {
    this.#addressees.add(to);
    const other = this.#wanted.get(to) ?? STORED;
    this.#wanted.set(to, { since: Math.max(since, other.since), heard: [...new Set([...heard, ...other.heard])] });
    const lookupError = await this.#lookups.join(to, () => {
      const wanted = this.#wanted.get(to) ?? STORED;
      this.#wanted.delete(to);
      return this.#fanOut.run(to, wanted);
    });
    return (await this.#post(to)) ?? lookupError;
  }

  #post(to: Party): Promise<unknown> {
    return this.#attempts.join(to, async () => {
      const { hasMore, error } = await this.#sender.attempt(to);
      if (hasMore) void this.#inBackground(this.#post(to));
      return error;
    });
  }

  /** Lets `Endpoint.settled` wait for the work, and logs its failure. What it has left undone is due, so the timer repeats it. */
  #inBackground(work: Promise<unknown>): Promise<unknown> {
    return this.#writer.track(work.catch(this.#endpoint.log.onFailure("working on the outbox")));
  }
}
