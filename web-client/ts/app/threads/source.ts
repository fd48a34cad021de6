/**
 * The data source for an endpoint's chat threads. It reads conversations, unsent messages and unread posts, and passes them to
 * `rules/threads/rows.ts`, which computes the rows. The list and all open threads share one `Source`. Start at `read`.
 *
 * A thread with a user merges one conversation for each of that user's devices. It also shows *copies*: the messages that the own
 * user sent from another device, which that device forwards to this one.
 *
 * An event only causes a read, and is never applied to a snapshot. So a tab that missed events is right again after the next one.
 */
import { isUser } from "../../rules/addresses.js";
import type { Endpoint } from "../../endpoint/index.js";
import type { EndpointEvent, PostEvent } from "../../rules/events.js";
import type { Address, AgentAddress, HistoryEntry } from "../../rules/types.js";
import type { Device } from "../../rules/users/device_list.js";
import type { DeviceCheck } from "../../rules/users/judgement.js";
import { CoalescingTask } from "../../rules/util/coalescing_task.js";
import { canonical, isGroup, othersIn } from "../../rules/threads/address.js";
import { Arrivals } from "./arrivals.js";
import { addressesIn, type ConversationInfo, Overview } from "../../rules/threads/overview.js";
import { lastOfEach } from "../../rules/threads/order.js";
import type { People } from "./people.js";
import { arrange, credibleTime, isSilent, postsOf, readingOf, type Segment } from "../../rules/threads/rows.js";
import { Tail } from "./tail.js";
import type { Party, Row, ThreadAddress } from "../../rules/threads/types.js";
import { type Unacknowledged, Unread, type UnreadPosts } from "./unread.js";
import { Unsent } from "./unsent.js";

/** How many posts are read at first, and at each `loadOlder`, from a conversation with another device of the own user. */
const COPIES_PAGE = 200;

/** These change no thread. */
const IRRELEVANT: readonly EndpointEvent["kind"][] = ["storage", "push", "limit", "refusal", "key-change"];

/** The data that is read once and shared by all threads. */
export interface StoreSnapshot {
  readonly overview: Overview;
  /** Read after `overview`, so it has every delivery of the posts that `overview` counts, and perhaps later ones. */
  readonly unread: UnreadPosts;
  /** The deliveries up to this sequence were read before `overview`, so it counts their posts. */
  readonly countedSequence: number;
  readonly copies: readonly Segment[];
}

/** The contents of one thread, computed from a snapshot. */
export interface Reading {
  readonly rows: Row[];
  readonly hasOlder: boolean;
  readonly unread: number;
  readonly devices: readonly Device[];
  /** The deliveries of the rows, and of the posts before them. */
  readonly deliveries: readonly Unacknowledged[];
}

export class Source {
  readonly endpoint: Endpoint;
  readonly people: People;
  readonly unsent: Unsent;
  readonly unread: Unread;
  readonly arrivals: Arrivals;
  #isClosed = false;
  readonly #listeners = new Set<() => void>();
  readonly #snapshots = new CoalescingTask(() => this.#readSnapshot());
  readonly #copies = new Map<Address, Tail>();
  #olderCopies = 0;
  #countedSequence = -1;

  /** `peopleOf` gets the function to call when a user's devices have changed. */
  constructor(endpoint: Endpoint, peopleOf: (onChange: () => void) => People) {
    this.endpoint = endpoint;
    this.people = peopleOf(() => this.changed());
    this.unsent = new Unsent(endpoint);
    this.unread = new Unread(endpoint);
    this.arrivals = new Arrivals(endpoint);
    void this.#follow();
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  watch(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  changed(): void {
    for (const listener of this.#listeners) listener();
  }

  /** Makes the next snapshot include older copies. */
  loadOlderCopies(): void {
    this.#olderCopies = COPIES_PAGE;
  }

  snapshot(): Promise<StoreSnapshot> {
    return this.#snapshots.run();
  }

  /** The threads in which another device of the own user has written. Each costs a lookup, so a stolen device must name none. */
  async copiedThreads({ copies }: StoreSnapshot): Promise<ThreadAddress[]> {
    const own = this.endpoint.address;
    const verdicts = await this.#judge(copies);
    const counted = copies.flatMap(postsOf).filter((post) => !verdicts.has(post));
    const named = counted.map(({ content }) => readingOf(content).context?.copyOf);
    return [...new Set(named)].flatMap((address) => {
      const thread = canonical(address, own);
      return thread === undefined || isGroup(thread) ? [] : [thread];
    });
  }

  /** Reads one thread. `entriesOf` returns the part of a conversation's history that is shown. */
  async read(
    thread: ThreadAddress,
    snapshot: StoreSnapshot,
    entriesOf: (conversation: ConversationInfo) => Promise<readonly HistoryEntry[]>,
  ): Promise<Reading> {
    const { overview, countedSequence } = snapshot;
    const { endpoint, people } = this;
    const segments: Segment[] = [];
    for (const conversation of overview.conversationsOf(thread))
      segments.push({ ...conversation, entries: await entriesOf(conversation) });
    const hasCopies = !isGroup(thread) && thread !== people.own;
    const copies = hasCopies ? snapshot.copies : [];
    const users = new Set([thread, people.own ?? thread].filter(isUser));
    const lists = isGroup(thread) ? [] : await Promise.all([...users].map((user) => people.devicesOf(user)));
    const devices = lists.flatMap((list) => list ?? []);

    const { seen } = snapshot.unread;
    const deliveries = snapshot.unread.deliveries.filter(({ address }) =>
      segments.some((segment) => segment.address === address && !segment.isOwnDevice),
    );
    const notices = segments.flatMap(postsOf).filter((post) => "stage" in post && post.author !== endpoint.address);
    const unread = new Set([...deliveries, ...notices].flatMap(({ hash }) => (seen.has(hash) ? [] : [hash])));
    const verdicts = await this.#judge([...segments, ...copies]);

    const { rows, hasOlder } = arrange({
      thread,
      own: endpoint.address,
      ownUser: people.own,
      now: endpoint.now(),
      segments,
      copies,
      outgoing: overview.outgoingOf(thread),
      devices,
      partyOf: (agent) => overview.partyOf(agent),
      verdictOf: (post) => verdicts.get(post) ?? "ok",
      isUnread: (hash) => unread.has(hash),
    });

    const held = new Set([...verdicts].flatMap(([{ author }, verdict]) => (verdict === "unaccepted" ? [author] : [])));
    const loaded = new Set(segments.flatMap(postsOf).map(({ hash }) => hash));
    const counted = deliveries.filter(
      ({ author, hash, sequence }) => !held.has(author) && (loaded.has(hash) || sequence <= countedSequence),
    );
    const isFromOthers = (author: AgentAddress) => !held.has(author) && overview.partyOf(author) !== people.own;
    const messages = [
      ...counted.filter((one) => !one.isSilent),
      ...notices.filter(({ content }) => !isSilent(content)),
    ];
    const hashes = messages.flatMap(({ hash, author }) => (unread.has(hash) && isFromOthers(author) ? [hash] : []));
    return { rows, hasOlder, devices, unread: new Set(hashes).size, deliveries: counted };
  }

  /** Returns the posts that are not "ok". If one post of a device is, then so are its earlier ones. */
  async #judge(segments: readonly Segment[]) {
    const verdicts = new Map<HistoryEntry | PostEvent, DeviceCheck>();
    for (const segment of segments) {
      const cleared = new Set<string>();
      for (const post of postsOf(segment).reverse()) {
        // The last certified post is checked even after a notice, because only its check is stored for later.
        const run = `${post.author} ${"position" in post}`;
        if (cleared.has(run) || post.author === this.endpoint.address) continue;
        const verdict = await this.people.judge(segment.address, post);
        if (verdict === "ok") cleared.add(run);
        else verdicts.set(post, verdict);
      }
    }
    return verdicts;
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
    const [conversations, invitations, contacts] = await Promise.all([
      endpoint.conversations(),
      endpoint.invitations(),
      endpoint.contacts(),
    ]);
    const inventory = { outgoing, state, conversations, invitations, contacts };
    const blocked = contacts.flatMap(({ agent, standing }) => (standing === "blocked" ? [agent] : []));
    const parties = await this.#partiesIn([...addressesIn(inventory), ...blocked]);
    const overview = new Overview(inventory, endpoint.address, this.people.own, parties);
    const copies = await this.#readCopies(overview);
    const unread = await this.unread.read();
    await this.#noteArrivals(unread.deliveries, state.posts);
    const isCopy = ({ claimsCopy, address }: Unacknowledged) =>
      claimsCopy && copies.some((own) => own.address === address);
    // If this fails, the next snapshot tries again.
    if (!state.connection.isReadOnly)
      this.unread
        .acknowledge(unread.deliveries.filter((delivery) => unread.seen.has(delivery.hash) || isCopy(delivery)))
        .catch(this.endpoint.log.onFailure("acknowledging posts"));
    return { overview, unread, countedSequence, copies };
  }

  /** Notes the arrival of each conversation's newest post. The list cannot do that alone, because it may not be shown now. */
  async #noteArrivals(deliveries: readonly Unacknowledged[], pending: readonly PostEvent[]): Promise<void> {
    const now = this.endpoint.now();
    const uncertified = pending.map(({ address, hash, content }) => ({
      address,
      hash,
      at: credibleTime(content, now),
    }));
    for (const post of lastOfEach([...deliveries, ...uncertified], ({ address }) => address))
      await this.arrivals.timeOf(post.address, post);
  }

  async #partiesIn(addresses: readonly Address[]): Promise<Map<AgentAddress, Party>> {
    const parties = new Map<AgentAddress, Party>();
    for (const agent of new Set(addresses.flatMap((address) => othersIn(address, this.endpoint.address)))) {
      const party = await this.people.partyOf(agent);
      if (party !== undefined) parties.set(agent, party);
    }
    return parties;
  }

  async #readCopies(overview: Overview): Promise<Segment[]> {
    const [older, segments] = [this.#olderCopies, [] as Segment[]];
    this.#olderCopies = 0;
    for (const conversation of overview.ownConversations()) {
      const tail = this.#copies.get(conversation.address) ?? new Tail(this.endpoint, conversation.address);
      this.#copies.set(conversation.address, tail);
      const start = (tail.start ?? conversation.posts - COPIES_PAGE) - older;
      segments.push({ ...conversation, entries: await tail.read(start, conversation.posts) });
    }
    return segments;
  }

  async #follow(): Promise<void> {
    for await (const event of this.endpoint.events()) {
      const isAboutUnsent = this.unsent.take(event);
      this.unread.take(event);
      if (event.kind === "value" ? isAboutUnsent || event.key.startsWith("threads/") : !IRRELEVANT.includes(event.kind))
        this.changed();
    }
    this.#isClosed = true;
  }
}
