/**
 * What a page shows must be what an export proves. So each post becomes one row, in the certified order, and what it shows comes from
 * `displayOf`, as in the report on an export. Does no I/O. Start at `rowOf`.
 *
 * A *row* is a post that is ready to show. An *announced* post is one that members can read before it is certified.
 */
import { readContext } from "../../rules/content/read.js";
import { type AuthorState, displayOf, readingOf } from "../../rules/display/display.js";
import type { Transcript, TranscriptPost } from "../../rules/display/transcript.js";
import type { EndpointState, PostEvent } from "../../rules/events.js";
import type { Address, AgentAddress, HistoryEntry, Post } from "../../rules/types.js";
import type { DeviceCheck } from "../../users/rules/judgement.js";
import { isOwn, type MemberFacts, partyOfMember, type Viewer } from "./membership.js";
import { needsAuthor } from "./needs_author.js";
import type { Row, RowHeader } from "./types.js";

/** A certified post, or one that is announced or unsent. */
export type ShownPost = HistoryEntry | PostEvent;

/** Everything besides the posts that decides their rows. */
export interface RowFacts {
  readonly viewer: Viewer;
  readonly members: readonly MemberFacts[];
  /** The position of the window's first post. The posts before it get no rows, and only serve to check and quote. */
  readonly start: number;
  /** The first post of the preview. The endpoint has not read those above it yet. */
  readonly belowGap: ShownPost | undefined;
  /** Why this agent will see no further post certified, if that is so. */
  readonly ending: string | undefined;
  /** The posts whose device is retired, suspended or not accepted. */
  readonly checks: ReadonlyMap<Post, DeviceCheck>;
  /** The hashes of the unread posts. */
  readonly unread: ReadonlySet<string>;
  /** When the backend got each post, by its hash. 0 stands for an unknown time. */
  readonly arrivals: ReadonlyMap<string, number>;
}

/**
 * The hash is no key, because a dishonest author can announce one text and have another certified. The engine stores only one post under
 * each id of an author.
 */
export const keyOf = ({ author, postId }: Pick<Post, "author" | "postId">): string => `${author} ${postId}`;

/** Reads a row's key. */
export function parseKey(key: string): { author: AgentAddress; postId: string } | undefined {
  const [, author, postId] = /^(agent:[a-z0-9-]+) (\S+)$/.exec(key) ?? [];
  return author === undefined || postId === undefined ? undefined : { author: author as AgentAddress, postId };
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

/** Returns a function that says whether a post is pending or in the preview. */
export function isUncertifiedIn(state: EndpointState, address: Address): (post: Pick<Post, "hash">) => boolean {
  const { pending, preview } = uncertifiedIn(state, address);
  const hashes = new Set([...pending, ...preview].map(({ hash }) => hash));
  return ({ hash }) => hashes.has(hash);
}

/** Puts the uncertified posts behind the history. They were read before it, so some may be in it by now. */
export function inOrder(entries: readonly HistoryEntry[], pending: readonly PostEvent[]): readonly ShownPost[] {
  if (pending.length === 0) return entries;
  const ids = new Set(pending.map(({ postId }) => postId));
  const certified = new Set(entries.filter(({ postId }) => ids.has(postId)).map(keyOf));
  return [...entries, ...pending.filter((post) => !certified.has(keyOf(post)))];
}

function progressOf(post: ShownPost, author: MemberFacts, { ending, members }: RowFacts) {
  const rest = { error: undefined, progress: undefined, entry: undefined, needsAuthor: false };
  if (!("stage" in post)) return { ...rest, status: "certified", entry: post } as const;
  // Only its author can propose a post.
  const isAbandoned = post.stage === "sent" && author.device === "retired";
  const error = ending ?? (isAbandoned ? `its author ${author.agent} is retired` : undefined);
  if (error !== undefined) return { ...rest, status: "failed", error, progress: post } as const;
  const status = post.stage === "recorded" ? "waiting" : "sent";
  return { ...rest, status, progress: post, needsAuthor: needsAuthor(post, members) } as const;
}

function memberOf({ author }: Post, { members }: RowFacts): MemberFacts {
  return members.find(({ agent }) => agent === author) ?? { agent: author, user: undefined, device: "ok" };
}

function stateOf(post: Post, facts: RowFacts): AuthorState {
  const check = facts.checks.get(post);
  if (check === "unaccepted" || memberOf(post, facts).device === "unaccepted") return "hidden";
  return check === "retired" || check === "suspended" ? "retired" : "active";
}

const isInWindow = ({ position }: TranscriptPost, { start }: RowFacts): boolean => (position ?? start) >= start;

/** A post has no row if it is above the window, or if its device waits to be accepted. */
export function headerOf(post: ShownPost, facts: RowFacts): RowHeader | undefined {
  const state = stateOf(post, facts);
  if (!isInWindow(post, facts) || state === "hidden") return undefined;
  const { author, content, hash, postId } = post;
  const context = readContext(content);
  const member = memberOf(post, facts);
  return {
    key: keyOf(post),
    from: partyOfMember(member),
    author,
    mine: isOwn(member, facts.viewer),
    at: context?.at,
    replyTo: context?.replyTo,
    receivedAt: facts.arrivals.get(hash) || undefined,
    content,
    ...progressOf(post, member, facts),
    isUnread: facts.unread.has(hash),
    isRetired: state === "retired",
    hash,
    postId,
  };
}

/** Adds what a post shows to its header. */
export function rowOf(post: ShownPost, transcript: Transcript, index: number, facts: RowFacts): Row | undefined {
  const header = headerOf(post, facts);
  if (header === undefined) return undefined;
  const above = index > 0 ? transcript.at(index - 1) : undefined;
  const followsHidden = above !== undefined && isInWindow(above, facts) && stateOf(above, facts) === "hidden";
  return {
    ...header,
    ...displayOf(transcript, index, (one) => stateOf(one, facts)),
    files: readingOf(post.content).files,
    followsGap: post === facts.belowGap || followsHidden,
  };
}

/** Whether a row names a post that may be above the loaded ones. Below a gap, it is more likely in that gap. */
export function needsEarlierPosts(rows: readonly Row[], hasGap: boolean): boolean {
  return rows.some(
    ({ entry, marks, quotation }) =>
      (entry !== undefined || !hasGap) && (quotation === "not-shown" || marks.some(({ kind }) => kind === "unchecked")),
  );
}
