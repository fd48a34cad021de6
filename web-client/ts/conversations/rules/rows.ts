/**
 * What a page shows must be what an export proves. So each post becomes one row, in the certified order, and its text comes from
 * `shownParts`, as in the report on an export. Does no I/O. Start at `rowsOf`.
 *
 * A *row* is a post that is ready to show. An *announced* post is one that members can read before it is certified.
 */
import { readContent, readContext } from "../../rules/content/read.js";
import { joinedText, shownParts } from "../../rules/content/text.js";
import type { EndpointState, PostEvent } from "../../rules/events.js";
import type { Address, AgentAddress, Content, HistoryEntry, Post } from "../../rules/types.js";
import type { DeviceCheck } from "../../users/rules/judgement.js";
import { isOwn, type MemberFacts, partyOfMember, type Viewer } from "./membership.js";
import type { Row } from "./types.js";

/** A certified post, or one that is announced or unsent. */
export type ShownPost = HistoryEntry | PostEvent;

/** Everything besides the posts that decides their rows. */
export interface RowFacts {
  readonly viewer: Viewer;
  readonly members: readonly MemberFacts[];
  /** Why this agent will see no further post certified, if that is so. */
  readonly ending: string | undefined;
  /** The posts whose device is retired, suspended or not accepted. */
  readonly checks: ReadonlyMap<ShownPost, DeviceCheck>;
  /** The hashes of the unread posts. */
  readonly unread: ReadonlySet<string>;
  /** When the backend got each post, by its hash. 0 stands for an unknown time. */
  readonly arrivals: ReadonlyMap<string, number>;
}

type Words = Pick<Row, "at" | "replyTo" | "text" | "files">;

/** Every snapshot has the same content objects, so each is parsed once. */
const parsed = new WeakMap<Content, Words>();

/** The fields of a row that depend only on its content. */
export function wordsOf(content: Content): Words {
  const known = parsed.get(content);
  if (known !== undefined) return known;
  const reading = readContent(content);
  const { context, files } = reading;
  const parts = shownParts(reading).filter(({ kind }) => kind !== "file");
  const text = joinedText(parts);
  const words = { at: context?.at, replyTo: context?.replyTo, text, files };
  parsed.set(content, words);
  return words;
}

/** The hash is no key, because a dishonest author can announce one text and have another certified. */
export const keyOf = ({ author, postId }: Post): string => `${author} ${postId}`;

/** Reads a row's key. Only the key of a post whose id was used before has its `position`. */
export function parseKey(key: string): { author: AgentAddress; postId: string; position?: number } | undefined {
  const [, author, postId, position] = /^(agent:[a-z0-9-]+) (\S+)(?: (\d{1,15}))?$/.exec(key) ?? [];
  if (author === undefined || postId === undefined) return undefined;
  return { author: author as AgentAddress, postId, ...(position !== undefined && { position: Number(position) }) };
}

/** A conversation's uncertified posts: those that the endpoint has read, and the newest of those that it has not reached yet. */
export function uncertifiedIn(
  { posts, previews }: Pick<EndpointState, "posts" | "previews">,
  address: Address,
): { pending: PostEvent[]; preview: PostEvent[] } {
  const pending = posts.filter((post) => post.address === address);
  const newest = previews.find((preview) => preview.address === address)?.posts ?? [];
  const read = new Set(newest.length > 0 ? pending.map(keyOf) : []);
  return { pending, preview: newest.filter((post) => !read.has(keyOf(post))) };
}

/** Puts the uncertified posts behind the history. They were read before it, so some may be in it by now. */
export function inOrder(entries: readonly HistoryEntry[], pending: readonly PostEvent[]): readonly ShownPost[] {
  if (pending.length === 0) return entries;
  const ids = new Set(pending.map(({ postId }) => postId));
  const certified = new Set(entries.filter(({ postId }) => ids.has(postId)).map(keyOf));
  return [...entries, ...pending.filter((post) => !certified.has(keyOf(post)))];
}

function progressOf(post: ShownPost, author: MemberFacts, ending: string | undefined) {
  const rest = { error: undefined, progress: undefined, entry: undefined };
  if (!("stage" in post)) return { ...rest, status: "certified", entry: post } as const;
  // Only its author can propose a post.
  const isAbandoned = post.stage === "sent" && author.device === "retired";
  const error = ending ?? (isAbandoned ? `its author ${author.agent} is retired` : undefined);
  if (error !== undefined) return { ...rest, status: "failed", error, progress: post } as const;
  return { ...rest, status: post.stage === "recorded" ? "waiting" : "sent", progress: post } as const;
}

function rowOf(post: ShownPost, key: string, receivedAt: number | undefined, facts: RowFacts): Row {
  const { viewer, members, ending, checks, unread } = facts;
  const { author, content, hash, postId } = post;
  const member = members.find(({ agent }) => agent === author) ?? { agent: author, user: undefined, device: "ok" };
  const check = checks.get(post);
  return {
    key,
    from: partyOfMember(member),
    author,
    mine: isOwn(member, viewer),
    ...wordsOf(content),
    receivedAt,
    content,
    ...progressOf(post, member, ending),
    isUnread: unread.has(hash),
    isRetired: check === "retired" || check === "suspended",
    hash,
    postId,
  };
}

/** Returns a row for each post, except for those of a device that waits to be accepted. */
export function rowsOf(posts: readonly ShownPost[], facts: RowFacts): Row[] {
  const keys = new Set<string>();
  const rows: Row[] = [];
  // An author can have one post certified twice. Its hash has only one time, which would be false for one of the rows.
  const isRepeated = new Map<string, boolean>();
  for (const { hash } of posts) isRepeated.set(hash, isRepeated.has(hash));
  for (const post of posts) {
    if (facts.checks.get(post) === "unaccepted") continue;
    // An author can have two posts certified under one id. The second must not hide behind the first.
    const plain = keyOf(post);
    const key = keys.has(plain) && "position" in post ? `${plain} ${post.position}` : plain;
    keys.add(key);
    const receivedAt = isRepeated.get(post.hash) ? undefined : facts.arrivals.get(post.hash) || undefined;
    rows.push(rowOf(post, key, receivedAt, facts));
  }
  return rows;
}

/**
 * The `after` of a new post's context: the last post of another member that its author was shown. An announced post counts, or its
 * author could withhold it, and a "yes" would seem to answer the post before it.
 */
export function afterOf(shown: readonly Row[], own: AgentAddress): string | null {
  const theirs = shown.findLast(({ author, status }) => author !== own && status !== "failed");
  if (theirs !== undefined) return theirs.hash;
  // The page has only own posts, and the last of them says what was shown before.
  const mine = shown.findLast(({ author }) => author === own);
  return (mine && readContext(mine.content)?.after) ?? null;
}
