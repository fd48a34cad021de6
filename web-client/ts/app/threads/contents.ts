/**
 * Reads the loaded part of one thread, and passes it to `rules/threads/rows.ts`, which computes the rows. Start at `Contents.read`.
 *
 * The signed messages come from the `ThreadStore`. The plain posts come from the histories: a group has only those, and the thread of
 * two members without a subject has both.
 */
import { isUser, partyOf } from "../../rules/addresses.js";
import type { ThreadName } from "../../rules/content/message.js";
import type { PostEvent } from "../../rules/events.js";
import { type Cursor, isPlain } from "../../rules/messages/cursor.js";
import { type StoredThread, unreadIn } from "../../rules/messages/stored.js";
import { nameOf } from "../../rules/threads/address.js";
import type { ConversationInfo, Overview } from "../../rules/threads/overview.js";
import {
  arrange,
  credibleTime,
  type MessagePage,
  postsOf,
  readingOf,
  type Segment,
  type ShownMessage,
  startOf,
} from "../../rules/threads/rows.js";
import type { Party, Row, ThreadAddress } from "../../rules/threads/types.js";
import type { Address, AgentAddress, HistoryEntry } from "../../rules/types.js";
import type { Device } from "../../rules/users/device_list.js";
import type { DeviceCheck } from "../../rules/users/judgement.js";
import { ThreadStore } from "../messages/thread_store.js";
import { MessageWindow, type Move } from "./message_window.js";
import type { Source, StoreSnapshot } from "./source.js";
import { Statuses } from "./statuses.js";
import { Tail } from "./tail.js";
import type { Unacknowledged } from "./unread.js";

/** How many more pages of a history are read, so that its plain posts reach as far back as the messages. */
const FURTHER_PAGES_MAX = 4;

/** The contents of one thread, computed from a snapshot. */
export interface Reading {
  readonly stored: StoredThread | undefined;
  readonly rows: Row[];
  readonly page: MessagePage;
  readonly hasOlder: boolean;
  readonly unread: number;
  readonly devices: readonly Device[];
  /** The deliveries of the plain rows and of the posts before them, and those of the thread's messages. */
  readonly deliveries: readonly Unacknowledged[];
  /** By a row's key: the members that have not certified this device's message. */
  readonly lacking: ReadonlyMap<string, readonly Party[]>;
}

/** The history of one conversation: up to its last plain post, and what the `Reader` has not reached. */
type Tails = Readonly<Record<"known" | "unread", Tail>>;

export class Contents {
  /** `undefined` for a plain conversation. */
  readonly name: ThreadName | undefined;
  readonly #source: Source;
  readonly #address: ThreadAddress;
  readonly #pageSize: number;
  readonly #tails = new Map<Address, Tails>();
  readonly #window: MessageWindow;
  readonly #statuses: Statuses;

  constructor(source: Source, address: ThreadAddress, pageSize: number) {
    this.name = nameOf(address, partyOf(source.endpoint));
    this.#source = source;
    this.#address = address;
    this.#pageSize = pageSize;
    this.#window = new MessageWindow(source.endpoint.part(ThreadStore), pageSize);
    this.#statuses = new Statuses(source.endpoint);
  }

  /** Make one call at a time. */
  async read(
    { overview, unread: inbox, countedSequence }: StoreSnapshot,
    stored: StoredThread | undefined,
    cursorOf: (conversation: Address) => Cursor | Promise<Cursor>,
    move: Move,
  ): Promise<Reading> {
    const [thread, { endpoint, people }] = [this.#address, this.#source];
    const { page, lacking } = await this.#readMessages(stored, overview, move);
    const reach = page.messages[0] && credibleTime(page.messages[0].message.content, endpoint.now());
    const segments: Segment[] = [];
    for (const conversation of overview.conversationsOf(thread))
      segments.push(
        await this.#readPlain(conversation, this.name && (await cursorOf(conversation.address)), move, reach),
      );
    const lists = await Promise.all((this.name?.members ?? []).filter(isUser).map((user) => people.devicesOf(user)));
    const devices = lists.flatMap((list) => list ?? []);

    const isOwn = ({ address, thread: claimed, kind }: Unacknowledged) =>
      kind === "message" ? claimed === thread : segments.some((segment) => segment.address === address);
    const deliveries = inbox.deliveries.filter(isOwn);
    const notices = segments.flatMap(({ address, pending }) =>
      pending.filter(({ author, content }) => author !== endpoint.address && isPlain(address, readingOf(content))),
    );
    const certified = new Set(segments.flatMap(({ entries }) => entries.map(({ hash }) => hash)));
    const posts = [
      ...deliveries.filter(({ kind }) => kind === "plain"),
      ...notices.filter(({ hash }) => !certified.has(hash)),
    ];
    const unread = new Set(posts.flatMap(({ hash }) => (inbox.seen.has(hash) ? [] : [hash])));
    const verdicts = await this.#judge(segments);

    const rows = arrange({
      thread,
      own: endpoint.address,
      ownUser: people.own,
      now: endpoint.now(),
      segments,
      page,
      outgoing: overview.plainOutgoingOf(thread),
      devices,
      partyOf: (agent) => overview.partyOf(agent),
      verdictOf: (post) => verdicts.get(post) ?? "ok",
      isUnread: (hash) => unread.has(hash),
    });

    const held = new Set([...verdicts].flatMap(([{ author }, verdict]) => (verdict === "unaccepted" ? [author] : [])));
    const loaded = new Set(segments.flatMap(postsOf).map(({ hash }) => hash));
    const isCounted = ({ author, hash, sequence = -1 }: { author: AgentAddress; hash: string; sequence?: number }) =>
      !held.has(author) && (loaded.has(hash) || sequence <= countedSequence);
    const counted = posts.filter(
      (post) => isCounted(post) && unread.has(post.hash) && overview.partyOf(post.author) !== people.own,
    );
    return {
      stored,
      rows,
      page,
      hasOlder: page.hasOlder || segments.some(({ hasOlder }) => hasOlder),
      unread: new Set(counted.map(({ hash }) => hash)).size + (stored ? unreadIn(stored) : 0),
      devices,
      deliveries: deliveries.filter(isCounted),
      lacking,
    };
  }

  async #readMessages(stored: StoredThread | undefined, overview: Overview, move: Move) {
    const { messages, ...ends } = await this.#window.read(stored, move);
    const shown: ShownMessage[] = [];
    const lacking = new Map<string, readonly Party[]>();
    for (const message of messages) {
      const [one, members] = await this.#statuses.of(message, stored as StoredThread, overview);
      shown.push(one);
      if (members.length > 0) lacking.set(message.hash, members);
    }
    return { page: { messages: shown, ...ends }, lacking };
  }

  /** Without a cursor, every post may be plain. `reach` is the time of the first loaded message. */
  async #readPlain(info: ConversationInfo, cursor: Cursor | undefined, move: Move, reach = Infinity): Promise<Segment> {
    const [{ endpoint }, { address, posts }, size] = [this.#source, info, this.#pageSize];
    const tails = this.#tails.get(address) ?? {
      known: new Tail(endpoint, address),
      unread: new Tail(endpoint, address),
    };
    this.#tails.set(address, tails);
    const { next = posts, plain } = cursor ?? { plain: { start: 0, end: posts } };
    const [floor, end] = [plain?.start ?? 0, Math.min(plain?.end ?? 0, posts)];
    let start = ((move === "newest" ? undefined : tails.known.start) ?? end - size) - (move === "older" ? size : 0);
    let entries = await tails.known.read(Math.max(start, floor), end);
    const reachesFurther = () => move !== "newest" && startOf({ entries }, endpoint.now()) > reach;
    for (let page = 0; page < FURTHER_PAGES_MAX && start > floor && reachesFurther(); page++)
      entries = await tails.known.read(Math.max((start -= size), floor), end);
    const unread = await tails.unread.read(Math.max(next, posts - size), posts);
    return { ...info, entries: [...entries, ...unread], hasOlder: start > floor };
  }

  /** Returns the plain posts that are not "ok". If one post of a device is, then so are its earlier ones. */
  async #judge(segments: readonly Segment[]) {
    const [{ endpoint, people }, verdicts] = [this.#source, new Map<HistoryEntry | PostEvent, DeviceCheck>()];
    for (const segment of segments) {
      const cleared = new Set<string>();
      for (const post of postsOf(segment).reverse()) {
        // The last certified post is checked even after a notice, because only its check is stored for later.
        const run = `${post.author} ${"position" in post}`;
        if (cleared.has(run) || post.author === endpoint.address || !isPlain(segment.address, readingOf(post.content)))
          continue;
        const verdict = await people.judge(segment.address, post);
        if (verdict === "ok") cleared.add(run);
        else verdicts.set(post, verdict);
      }
    }
    return verdicts;
  }
}
