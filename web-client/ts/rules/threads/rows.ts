/**
 * Decides which rows a thread shows, and in which order. Does no I/O. Start at `arrange`.
 *
 * A context is its author's word. So `id` merges only this agent's own posts, `copyOf` counts only between the devices of the own
 * user, and `at` never changes the order within a conversation.
 */
import { idOf } from "../addresses.js";
import { markHidden } from "../content/hidden.js";
import { type ContentReading, readContent } from "../content/read.js";
import { type ShownPart, shownParts } from "../content/text.js";
import type { PostEvent } from "../events.js";
import type { Address, AgentAddress, Content, HistoryEntry, UserAddress } from "../types.js";
import type { Device } from "../users/device_list.js";
import { type DeviceCheck, kindOf } from "../users/judgement.js";
import type { Outgoing } from "./outgoing.js";
import type { Party, Row, RowStatus, ThreadAddress } from "./types.js";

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
  /** Whether the other member is a device of the own user. */
  readonly isOwnDevice: boolean;
}

/** Everything that decides a thread's rows. */
export interface Facts {
  readonly thread: ThreadAddress;
  readonly own: AgentAddress;
  readonly ownUser: UserAddress | undefined;
  readonly now: number;
  /** The thread's own conversations. */
  readonly segments: readonly Segment[];
  /** The conversations with the own user's other devices, which have the copies of all threads. */
  readonly copies: readonly Segment[];
  /** Read before the segments, so a message can be in both. */
  readonly outgoing: readonly Outgoing[];
  /** The devices of the thread's user, and of the own user. */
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

/** Whether a post is only a signal between programs. */
export const isSilent = (content: Content): boolean => kindOf(readingOf(content), false) === "signal";

/** The key of the row that this agent's message has before and after it is posted. */
export const ownKey = (id: string): string => `own ${id}`;

/** A segment's posts, each once. */
export function postsOf({ entries, pending }: Segment): (HistoryEntry | PostEvent)[] {
  const certified = new Set(entries.map(({ author, postId }) => `${author} ${postId}`));
  return [...entries, ...pending.filter(({ author, postId }) => !certified.has(`${author} ${postId}`))];
}

const hasOlder = ({ entries }: Segment): boolean => (entries[0]?.position ?? 0) > 0;

/** The time that a post's author gives, unless no honest author can give it. */
export function credibleTime(content: Content, now: number): number | undefined {
  const at = readingOf(content).context?.at ?? 0;
  return at >= TIME_MS_MIN && at <= now + AHEAD_MS_MAX ? at : undefined;
}

/** The time of a segment's first loaded post that has one. */
const startOf = ({ entries }: Segment, now: number): number =>
  entries.map(({ content }) => credibleTime(content, now)).find((at) => at !== undefined) ?? 0;

function baseRow(key: string, author: AgentAddress, content: Content, facts: Facts): Row {
  const from = facts.partyOf(author);
  const { shown, parts, files, question, response, approval } = readingOf(content);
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
    isApproval: (question ?? response ?? approval) !== undefined,
    conversation: undefined,
    hash: undefined,
    postId: undefined,
    progress: undefined,
    entry: undefined,
  };
}

function postRow(post: HistoryEntry | PostEvent, conversation: Address, isCopy: boolean, facts: Facts): Row {
  const { author, postId, hash, content } = post;
  const id = author === facts.own ? readingOf(content).context?.id : undefined;
  const row = baseRow(id === undefined ? `${author} ${postId}` : ownKey(id), author, content, facts);
  const [progress, entry] = "stage" in post ? [post, undefined] : [undefined, post];
  return {
    ...row,
    status: progress?.stage === "recorded" ? "waiting" : progress || isCopy ? "sent" : "certified",
    isUnread: !row.mine && facts.isUnread(hash),
    isRetired: facts.verdictOf(post) === "retired" || facts.verdictOf(post) === "suspended",
    conversation,
    hash,
    postId,
    progress,
    entry,
  };
}

function isShown(post: HistoryEntry | PostEvent, { isOwnDevice }: Segment, isCopy: boolean, facts: Facts): boolean {
  const verdict = facts.verdictOf(post);
  const reading = readingOf(post.content);
  const kind = kindOf(reading, isOwnDevice);
  if (verdict === "unaccepted" || kind === "signal" || isCopy !== (kind === "copy")) return false;
  return !isCopy || (reading.context?.copyOf === facts.thread && post.author !== facts.own && verdict === "ok");
}

/** No row's time is before that of the row above it, so sorting by time keeps the conversation's order. */
function timedRows(segment: Segment, isCopy: boolean, facts: Facts): TimedRow[] {
  let time = startOf(segment, facts.now);
  const keys = new Set<string>();
  return postsOf(segment).flatMap((post) => {
    time = Math.max(time, credibleTime(post.content, facts.now) ?? 0);
    if (!isShown(post, segment, isCopy, facts)) return [];
    const row = postRow(post, segment.address, isCopy, facts);
    // An author can use one id twice. The second post must not hide behind the first.
    const key = keys.has(row.key) ? `${row.key} ${row.entry?.position}` : row.key;
    keys.add(key);
    return [{ row: { ...row, key }, time }];
  });
}

function outgoingRow({ id, body, at, refusal }: Outgoing, facts: Facts): TimedRow {
  const row = baseRow(ownKey(id), facts.own, body, facts);
  return { row: { ...row, at, status: refusal ? "failed" : "waiting", error: refusal?.message }, time: Infinity };
}

const NO_CONTENT: Content = [];

function deviceRow({ agent, user, registeredAt }: Device, facts: Facts): TimedRow {
  const mine = user === facts.ownUser;
  const text = `${mine ? "You" : markHidden(idOf(user))} signed in on a new device`;
  const row = baseRow(`device ${agent}`, agent, NO_CONTENT, facts);
  return { row: { ...row, kind: "new-device", from: user, mine, at: registeredAt, text }, time: registeredAt };
}

const PROGRESS: readonly RowStatus[] = ["failed", "waiting", "sent", "certified"];

/** Keeps, of the rows with one key, the first of those that have come furthest. */
function furthest(all: readonly TimedRow[]): TimedRow[] {
  const best = new Map<string, TimedRow>();
  for (const timed of all) {
    const other = best.get(timed.row.key)?.row.status;
    if (other === undefined || PROGRESS.indexOf(other) < PROGRESS.indexOf(timed.row.status))
      best.set(timed.row.key, timed);
  }
  return all.filter((timed) => best.get(timed.row.key) === timed);
}

/** Returns a thread's rows, oldest first. */
export function arrange(facts: Facts): { rows: Row[]; hasOlder: boolean } {
  const { segments, copies, now } = facts;
  // Before this time, one conversation is not loaded. Showing the others there would leave a hole.
  // A held or retired device does not set it, or a page of its posts could hide the whole thread.
  const counts = ({ entries }: Segment): boolean => entries.every((entry) => facts.verdictOf(entry) === "ok");
  const partial = segments.filter(hasOlder).filter(counts);
  const horizon = Math.max(0, ...partial.map((segment) => startOf(segment, now)));
  const posts = furthest([
    ...segments.flatMap((segment) => timedRows(segment, false, facts)),
    ...copies.flatMap((segment) => timedRows(segment, true, facts)),
    ...facts.outgoing.map((outgoing) => outgoingRow(outgoing, facts)),
  ]);
  const begin = posts.reduce((first, { time }) => Math.min(first, time), Infinity);
  const devices = facts.devices
    .filter(({ agent, isNew }) => isNew && agent !== facts.own)
    .filter(({ user, registeredAt }) => user === facts.thread || registeredAt > begin)
    .map((device) => deviceRow(device, facts));
  return {
    rows: [...devices, ...posts]
      .filter(({ time }) => time >= horizon)
      .sort((one, other) => Math.sign(one.time - other.time) || 0)
      .map(({ row }) => row),
    hasOlder: segments.some(hasOlder) || copies.some(hasOlder),
  };
}
