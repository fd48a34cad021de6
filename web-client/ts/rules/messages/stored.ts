/**
 * What one device stores of a thread: a copy of each message, and one record that changes in the same commit (decision 0067). The
 * state transitions are pure functions. Start at `withMessage`. Does no I/O.
 *
 * Each message has an *index*, by which pages are loaded. A *live* message gets the next one from 0 upwards, so a backdated message
 * cannot hide on an old page. Only *old* messages, which this device was too young to get, count from -1 downwards.
 */
import { HASHES_MAX, type ThreadName } from "../content/message.js";
import type { Party } from "../content/statement.js";
import type { AgentAddress, Content, Post } from "../types.js";
import { EMPTY_GRAPH, type Graph, type Links, withNode, withoutHead } from "./graph.js";
import { payloadIn } from "./message.js";

/** How a message has reached this device. */
export type Origin =
  | { readonly kind: "own" }
  /** In a post of its author, whose `hash` this is. */
  | { readonly kind: "post"; readonly hash: string; readonly postId: string; readonly isCertified: boolean }
  /** In a `history` of this member. */
  | { readonly kind: "passed-on"; readonly by: Party };

/** A verified message that is about to be stored. */
export interface Arrival {
  readonly hash: string;
  readonly content: Content;
  /** The device or program that signed it. */
  readonly agent: AgentAddress;
  readonly origin: Origin;
  /** Whether it arrived after that device's retirement or suspension. */
  readonly isRetired: boolean;
}

export interface StoredMessage extends Arrival {
  readonly index: number;
  /** The thread's `incoming` after this message. */
  readonly incoming: number;
  /** The index of the first message that named this one before it arrived. */
  readonly namedAt?: number;
  /** `serve` has stored a reply to it. */
  readonly isAnswered?: true;
}

/** What is stored of a message that is named and absent. */
export type Absent = Required<Pick<StoredMessage, "namedAt">>;

export interface StoredThread {
  /** The hash of `name`. */
  readonly id: string;
  readonly name: ThreadName;
  /** Rises with each commit. */
  readonly revision: number;
  /** The message that was stored first. After `Endpoint.forget` the indexes begin again, and only this tells a cache so. */
  readonly firstHash?: string;
  /** The indexes in use are from `first` to before `next`. A discarded message leaves a hole. */
  readonly first: number;
  readonly next: number;
  readonly graph: Graph;
  /** The last live message that this device has not written; -1 if there is none. */
  readonly lastReceived: number;
  /** How many live messages the other members have written. */
  readonly incoming: number;
  /** The last message that is marked as read. */
  readonly read: Pick<StoredMessage, "index" | "incoming">;
  /** When the newest message was written, but not later than its arrival. */
  readonly time: number;
  /** For each active and accepted device of a member: the index from which on it has been listed so. */
  readonly listedFrom: Readonly<Partial<Record<AgentAddress, number>>>;
  /** The first of the messages that are `isRetired`. */
  readonly retired: readonly string[];
  /** How many old messages no other device of the own user has passed on. */
  readonly unvouched: number;
  /** For how many live messages {@link isIndirect} holds. */
  readonly indirect: number;
  /** The agent that sent the first message, until the own user has written one. */
  readonly invitedBy?: AgentAddress | undefined;
}

/** What the store and the device know when a message arrives. */
export interface Circumstances {
  readonly own: Party;
  readonly now: number;
  readonly isOld: boolean;
  readonly links: Links;
  /** The members' active and accepted devices, and the members that are programs. */
  readonly listed: readonly AgentAddress[];
}

export const newThread = (id: string, name: ThreadName, invitedBy?: AgentAddress): StoredThread => ({
  id,
  name,
  revision: 0,
  first: 0,
  next: 0,
  graph: EMPTY_GRAPH,
  lastReceived: -1,
  incoming: 0,
  read: { index: -1, incoming: 0 },
  time: 0,
  listedFrom: {},
  retired: [],
  unvouched: 0,
  indirect: 0,
  invitedBy,
});

const isVouched = (origin: Origin, own: Party): boolean => origin.kind !== "passed-on" || origin.by === own;

/** Whether another member's message has come in no certified post of its author. `serve` gives no handler such a message. */
export const isIndirect = ({ origin, content }: Arrival, own: Party): boolean =>
  payloadIn(content).by !== own && !(origin.kind === "post" && origin.isCertified);

/** Adds a message that the thread does not have. */
export function withMessage(
  before: StoredThread,
  arrival: Arrival,
  { own, now, isOld, links, listed }: Circumstances,
): [StoredThread, StoredMessage] {
  const [{ hash, origin, isRetired }, payload] = [arrival, payloadIn(arrival.content)];
  // A reply can overtake the first message, because it comes in another conversation.
  const inviter =
    links.isNamed && payload.parents.length === 0 && origin.kind === "post" ? arrival.agent : before.invitedBy;
  const thread = {
    ...before,
    firstHash: before.firstHash ?? hash,
    graph: withNode(before.graph, { hash, ...payload }, links, origin.kind === "own"),
    time: Math.max(before.time, Math.min(Date.parse(payload.at), now)),
    retired: isRetired ? [...before.retired, hash].slice(0, HASHES_MAX) : before.retired,
    // A thief's message accepts nothing.
    invitedBy: payload.by === own && !isRetired ? undefined : before.invitedBy && inviter,
  };
  if (isOld) {
    const [first, unvouched] = [before.first - 1, before.unvouched + (isVouched(origin, own) ? 0 : 1)];
    return [
      { ...thread, first, unvouched },
      { ...arrival, index: first, incoming: 0 },
    ];
  }
  const [index, incoming] = [before.next, before.incoming + (payload.by === own ? 0 : 1)];
  const listedFrom = Object.fromEntries(listed.map((device) => [device, before.listedFrom[device] ?? index]));
  const lastReceived = origin.kind === "own" ? before.lastReceived : index;
  const indirect = before.indirect + Number(isIndirect(arrival, own));
  return [
    { ...thread, next: index + 1, incoming, listedFrom, lastReceived, indirect },
    { ...arrival, index, incoming },
  ];
}

/** A stored message has arrived again. Returns `undefined` unless the new origin proves more than the stored one. */
export function withOrigin(
  thread: StoredThread,
  message: StoredMessage,
  origin: Origin,
  own: Party,
): [StoredThread, StoredMessage] | undefined {
  const strengthOf = (one: Origin): number =>
    one.kind === "own" ? 4 : one.kind === "post" ? (one.isCertified ? 3 : 2) : one.by === own ? 1 : 0;
  // An old message stays passed on. Its author could otherwise vouch for it.
  if (strengthOf(origin) <= strengthOf(message.origin) || (message.index < 0 && origin.kind === "post"))
    return undefined;
  const better = { ...message, origin };
  const indirect = thread.indirect - Number(isIndirect(message, own) && !isIndirect(better, own));
  return [{ ...thread, unvouched: thread.unvouched - (message.index < 0 ? 1 : 0), indirect }, better];
}

/** Removes an own message that is a head, and that no other device has. */
export const withoutMessage = (thread: StoredThread, { hash, content }: StoredMessage): StoredThread => ({
  ...thread,
  graph: withoutHead(thread.graph, hash, payloadIn(content).parents),
});

/** Marks a message and all that arrived before it as read. */
export const withRead = (thread: StoredThread, { index, incoming }: StoredMessage): StoredThread =>
  index > thread.read.index ? { ...thread, read: { index, incoming } } : thread;

/** Whether `serve` hands a post's message over: only another member's, only from its first certified post, and until it is answered. */
export const needsReply = ({ origin, content, isAnswered }: StoredMessage, post: Post, own: Party): boolean =>
  origin.kind === "post" && origin.hash === post.hash && !isAnswered && payloadIn(content).by !== own;

/**
 * Whether another member may have hidden a message among old ones that the author was not shown. `had` counts them all, so her message
 * is then `mixed`. Her device's `since` is not enough, because an older device of hers could confirm the thread.
 */
export const mayHide = ({ unvouched, first }: StoredThread, firstShown: number): boolean =>
  unvouched > 0 && firstShown > first;

/**
 * The lowest index of a message that names one of these, or `start` if that is lower. A page that begins after it has a hole: a message
 * that came before its parent stands below it, perhaps as the very last one.
 */
export const reachOf = (page: readonly StoredMessage[], start: number): number =>
  page.reduce((least, { namedAt = least }) => Math.min(least, namedAt), start);

export const unreadIn = ({ incoming, read }: StoredThread): number => incoming - read.incoming;

/**
 * Whether a device gets a message without anybody's consent. It does if it was listed when the message came from its author: an honest
 * author has then sent it the message too. A card's date grants nothing, because the operator writes it.
 */
export const mayRepair = ({ listedFrom }: StoredThread, { index, origin }: StoredMessage, asker: AgentAddress) =>
  origin.kind !== "passed-on" && index >= (listedFrom[asker] ?? Infinity);

/** How far an author's clock may be behind the Registry's. */
const CLOCK_GAP_MS = 10_000;

/**
 * Whether a post has a message from before a device's registration. That device does not count as listed when the post comes, or a thief
 * would get all that the reader has missed on a holiday. So the date can refuse a repair, and never grants one.
 */
export const isOldFor = ({ origin, content }: Arrival, registeredAt: number): boolean =>
  origin.kind === "post" && Date.parse(payloadIn(content).at) + CLOCK_GAP_MS < registeredAt;

/** Whether a device was listed at every message, so that it needs no history. */
export const hasListedAlways = ({ listedFrom, first }: StoredThread, device: AgentAddress): boolean =>
  first >= (listedFrom[device] ?? Infinity);
