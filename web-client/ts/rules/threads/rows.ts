/**
 * Decides which rows a thread shows, and in which order. Does no I/O. Start at `arrange`.
 *
 * The rows come from several lists: the signed messages, the plain posts of each conversation, and the new devices. A time is its
 * author's word, so it orders rows only across these lists.
 */
import { idOf } from "../addresses.js";
import { is32Bytes } from "../content/fields.js";
import { markHidden } from "../content/hidden.js";
import { type ContentReading, readContent } from "../content/read.js";
import { type ShownPart, shownParts } from "../content/text.js";
import type { PostEvent } from "../events.js";
import type { Address, AgentAddress, Content, HistoryEntry, UserAddress } from "../types.js";
import type { Device } from "../users/device_list.js";
import { isPlain } from "../messages/cursor.js";
import { payloadIn, placeOf } from "../messages/message.js";
import { inOrder } from "../messages/order.js";
import type { StoredMessage } from "../messages/stored.js";
import type { DeviceCheck } from "../users/judgement.js";
import type { Outgoing } from "./outgoing.js";
import type { Party, Row, ThreadAddress } from "./types.js";

/** How far an honest author's clock may be ahead of the reader's. */
const AHEAD_MS_MAX = 300_000;
/** The start of 2020. No post is older. */
const TIME_MS_MIN = 1_577_836_800_000;

/** The loaded part of one conversation. */
export interface Segment {
  readonly address: Address;
  /** The end of the history. */
  readonly entries: readonly HistoryEntry[];
  /** The uncertified posts. They were read before `entries`, so a post can be in both. */
  readonly pending: readonly PostEvent[];
  /** Whether the history may have plain posts before `entries`. */
  readonly hasOlder: boolean;
}

/** A signed message, and how far it has come. */
export interface ShownMessage
  extends Pick<Row, "status" | "error" | "isUnread" | "conversation" | "postId" | "progress"> {
  readonly message: StoredMessage;
}

/** The loaded messages of a thread. */
export interface MessagePage {
  readonly messages: readonly ShownMessage[];
  readonly hasOlder: boolean;
  readonly hasNewer: boolean;
}

/** Everything that decides a thread's rows. */
export interface Facts {
  readonly thread: ThreadAddress;
  readonly own: AgentAddress;
  readonly ownUser: UserAddress | undefined;
  readonly now: number;
  /** The thread's own conversations. */
  readonly segments: readonly Segment[];
  readonly page: MessagePage;
  /** The waiting plain posts. They were read before the segments, so a post can be in both. */
  readonly outgoing: readonly Outgoing[];
  /** The devices of the members, also of the own user. */
  readonly devices: readonly Device[];
  partyOf(agent: AgentAddress): Party;
  verdictOf(post: HistoryEntry | PostEvent): DeviceCheck;
  isUnread(hash: string): boolean;
}

/** A row, and the time by which it is sorted among the rows of other conversations. */
interface TimedRow {
  readonly row: Row;
  readonly time: number;
}

type Reading = ContentReading & { readonly shown: string; readonly parts: readonly ShownPart[] };

/** Every snapshot has the same content objects, so each is read once. */
const readings = new WeakMap<Content, Reading>();

export function readingOf(content: Content): Reading {
  let reading = readings.get(content);
  if (reading === undefined) {
    const read = readContent(content);
    const parts = shownParts(read).filter(({ kind }) => kind !== "file");
    readings.set(content, (reading = { ...read, parts, shown: markHidden(parts.map(({ text }) => text).join("\n")) }));
  }
  return reading;
}

/** Whether a row is a plain post, and so neither a signed message nor a new device. */
export const isPlainRow = ({ kind, key }: Row): boolean => kind === "post" && !is32Bytes(key);

/** The key of the row that this agent's plain post has before and after it is posted. */
export const ownKey = (content: Content): string => `own ${readingOf(content).context?.at}`;

/** A segment's posts, each once. */
export function postsOf({ entries, pending }: Segment): (HistoryEntry | PostEvent)[] {
  const certified = new Set(entries.map(({ author, postId }) => `${author} ${postId}`));
  return [...entries, ...pending.filter(({ author, postId }) => !certified.has(`${author} ${postId}`))];
}

/** The time that a post's author gives, unless no honest author can give it. */
export function credibleTime(content: Content, now: number): number | undefined {
  const { context, message } = readingOf(content);
  const at = message ? Date.parse(message.payload.at) : (context?.at ?? 0);
  return at >= TIME_MS_MIN && at <= now + AHEAD_MS_MAX ? at : undefined;
}

/** The time of a segment's first loaded post that has one. */
export const startOf = ({ entries }: Pick<Segment, "entries">, now: number): number =>
  entries.map(({ content }) => credibleTime(content, now)).find((at) => at !== undefined) ?? 0;

function baseRow(key: string, author: AgentAddress, from: Party, content: Content, facts: Facts): Row {
  const { shown, parts, files, approval } = readingOf(content);
  return {
    key,
    kind: "post",
    from,
    author,
    mine: author === facts.own || from === facts.ownUser,
    at: credibleTime(content, facts.now),
    text: shown,
    parts,
    files,
    content,
    status: "certified",
    error: undefined,
    isUnread: false,
    isRetired: false,
    isApproval: approval !== undefined,
    conversation: undefined,
    hash: undefined,
    postId: undefined,
    progress: undefined,
    entry: undefined,
  };
}

function postRow(post: HistoryEntry | PostEvent, conversation: Address, facts: Facts): Row {
  const { author, postId, hash, content } = post;
  const key = author === facts.own && readingOf(content).context ? ownKey(content) : `${author} ${postId}`;
  const row = baseRow(key, author, facts.partyOf(author), content, facts);
  const [progress, entry] = "stage" in post ? [post, undefined] : [undefined, post];
  return {
    ...row,
    status: progress?.stage === "recorded" ? "waiting" : progress ? "sent" : "certified",
    isUnread: !row.mine && facts.isUnread(hash),
    isRetired: facts.verdictOf(post) === "retired" || facts.verdictOf(post) === "suspended",
    conversation,
    hash,
    postId,
    progress,
    entry,
  };
}

/** A message's hash is its key. */
function messageRow({ message, ...progress }: ShownMessage, facts: Facts): Row {
  const { hash, agent, content, isRetired } = message;
  return { ...baseRow(hash, agent, payloadIn(content).by, content, facts), ...progress, hash, isRetired };
}

/** No row's time is before that of the row above it, so sorting by time keeps the order of the list. */
function timed(rows: readonly Row[], start = 0): TimedRow[] {
  return rows.map((row) => ({ row, time: (start = Math.max(start, row.at ?? 0)) }));
}

function plainRows(segment: Segment, facts: Facts): TimedRow[] {
  const keys = new Set<string>();
  const rows = postsOf(segment).flatMap((post) => {
    if (!isPlain(segment.address, readingOf(post.content)) || facts.verdictOf(post) === "unaccepted") return [];
    const row = postRow(post, segment.address, facts);
    // Two posts can have one time or one id. The second must not hide behind the first.
    const key = keys.has(row.key) ? `${row.key} ${row.hash}` : row.key;
    keys.add(key);
    return [{ ...row, key }];
  });
  return timed(rows, startOf(segment, facts.now));
}

function outgoingRow({ content, refusal }: Outgoing, facts: Facts): TimedRow {
  const row = baseRow(ownKey(content), facts.own, facts.partyOf(facts.own), content, facts);
  return { row: { ...row, status: refusal ? "failed" : "waiting", error: refusal?.message }, time: Infinity };
}

const NO_CONTENT: Content = [];

function deviceRow({ agent, user, registeredAt }: Device, facts: Facts): TimedRow {
  const text = `${user === facts.ownUser ? "You" : markHidden(idOf(user))} signed in on a new device`;
  const row = baseRow(`device ${agent}`, agent, user, NO_CONTENT, facts);
  return { row: { ...row, kind: "new-device", at: registeredAt, text }, time: registeredAt };
}

/** A plain post to a user is one post for each device. It has one row: that of the post that has come furthest. */
function distinct(all: readonly TimedRow[]): TimedRow[] {
  const best = new Map<string, TimedRow>();
  const rankOf = ({ row }: TimedRow): number => ["sent", "certified"].indexOf(row.status);
  for (const one of all) {
    const before = best.get(one.row.key);
    if (before === undefined || rankOf(one) > rankOf(before)) best.set(one.row.key, one);
  }
  return all.filter((one) => best.get(one.row.key) === one);
}

/** Returns a thread's rows, oldest first. */
export function arrange(facts: Facts): Row[] {
  const { segments, page, now } = facts;
  const ordered = inOrder(page.messages, ({ message }) => placeOf(message));
  const messages = timed(ordered.map((shown) => messageRow(shown, facts)));
  // Outside these times, a list is not loaded. Showing the plain posts there would leave a hole.
  // A held or retired device does not set them, or a page of its posts could hide the whole thread.
  const counts = ({ entries }: Segment): boolean => entries.every((entry) => facts.verdictOf(entry) === "ok");
  const partial = segments.filter(({ hasOlder }) => hasOlder).filter(counts);
  const from = Math.max(page.hasOlder ? (messages[0]?.time ?? 0) : 0, ...partial.map((one) => startOf(one, now)));
  const until = page.hasNewer ? (messages.at(-1)?.time ?? 0) : Infinity;
  const posts = distinct([
    ...segments.flatMap((segment) => plainRows(segment, facts)),
    ...facts.outgoing.map((outgoing) => outgoingRow(outgoing, facts)),
  ]);
  const begin = [...messages, ...posts].reduce((first, { time }) => Math.min(first, time), Infinity);
  const devices = facts.devices
    .filter(({ agent, isNew }) => isNew && agent !== facts.own)
    .filter(({ user, registeredAt }) => user === facts.thread || registeredAt > begin)
    .map((device) => deviceRow(device, facts));
  return [...[...devices, ...posts].filter(({ time }) => time >= from && time <= until), ...messages]
    .sort((one, other) => Math.sign(one.time - other.time) || 0)
    .map(({ row }) => row);
}
