/**
 * Converts posts into rows. A page must show exactly what an export proves, so each post becomes one row, in certified
 * order, and its visible content comes from `buildPostDisplay`, which the report on an export also uses. Does no I/O.
 * Start at `buildRow`.
 *
 * A *row* is a post that is ready to display. An *announced* post is one that members can read before it is certified.
 */
import { readContext } from "../../rules/content/read.js";
import { type AuthorState, buildPostDisplay, readContentCached } from "../../rules/display/display.js";
import type { Transcript, TranscriptPost } from "../../rules/display/transcript.js";
import type { EndpointState, PostEvent } from "../../rules/events.js";
import type { Address, AgentAddress, HistoryEntry, Post } from "../../rules/types.js";
import type { DeviceCheck } from "../../users/rules/author_check.js";
import { isViewerDevice, type StoredMemberInfo, partyOfMember, type Viewer } from "./membership.js";
import { needsAuthorToCertify } from "./posts_needing_author.js";
import type { Row, RowHeader } from "./types.js";

/** A post that a view can show: certified, announced or still unsent. */
export type ShownPost = HistoryEntry | PostEvent;

/** The inputs, other than the posts themselves, from which rows are computed. */
export interface RowInputs {
  readonly viewer: Viewer;
  readonly members: readonly StoredMemberInfo[];
  /**
   * The position of the first post in the loaded window. Earlier posts get no rows and are used only to check contexts
   * and resolve quotations.
   */
  readonly start: number;
  /**
   * The first post of the preview, which consists of the newest posts, fetched while the endpoint is catching up. The
   * endpoint has not yet read the posts just above it.
   */
  readonly belowGap: ShownPost | undefined;
  /**
   * The reason why this agent will never see another post certified, or `undefined` if the conversation has not ended.
   */
  readonly endReason: string | undefined;
  /** The device status of each post whose author's device is retired, suspended or not yet accepted. */
  readonly checks: ReadonlyMap<Post, DeviceCheck>;
  /** The hashes of the unread posts. */
  readonly unread: ReadonlySet<string>;
  /** The time at which the backend received each post, keyed by the post's hash. 0 means unknown. */
  readonly arrivals: ReadonlyMap<string, number>;
}

/**
 * Returns the key of a post's row, made of its author and post id. The hash would not be stable, because a dishonest
 * author can announce one text and get another certified. The key is unique because the engine stores only one post per
 * author and id.
 */
export const rowKey = ({ author, postId }: Pick<Post, "author" | "postId">): string => `${author} ${postId}`;

/** Splits a row's key into its author and post id, or returns `undefined` if the key is malformed. */
export function parseRowKey(key: string): { author: AgentAddress; postId: string } | undefined {
  const [, author, postId] = /^(agent:[a-z0-9-]+) (\S+)$/.exec(key) ?? [];
  return author === undefined || postId === undefined ? undefined : { author: author as AgentAddress, postId };
}

/**
 * Returns a conversation's uncertified posts: `pending`, which the endpoint has read, and `preview`, the newest of the
 * posts that it has not caught up with yet.
 */
export function uncertifiedPosts(
  { posts, previews }: Pick<EndpointState, "posts" | "previews">,
  address: Address,
): { pending: PostEvent[]; preview: PostEvent[] } {
  const pending = posts.filter((post) => post.address === address);
  const newest = previews.find((preview) => preview.address === address)?.posts ?? [];
  const read = new Set(newest.length > 0 ? pending.map(rowKey) : []);
  return { pending, preview: newest.filter((post) => !read.has(rowKey(post))) };
}

/**
 * Returns a predicate that tests whether a post is one of the conversation's uncertified posts, either pending or in
 * the preview.
 */
export function isUncertifiedIn(state: EndpointState, address: Address): (post: Pick<Post, "hash">) => boolean {
  const { pending, preview } = uncertifiedPosts(state, address);
  const hashes = new Set([...pending, ...preview].map(({ hash }) => hash));
  return ({ hash }) => hashes.has(hash);
}

/**
 * Appends the uncertified posts to the history entries. `pending` was read before `entries`, so posts that have been
 * certified in between are skipped.
 */
export function appendPending(entries: readonly HistoryEntry[], pending: readonly PostEvent[]): readonly ShownPost[] {
  if (pending.length === 0) return entries;
  const ids = new Set(pending.map(({ postId }) => postId));
  const certified = new Set(entries.filter(({ postId }) => ids.has(postId)).map(rowKey));
  return [...entries, ...pending.filter((post) => !certified.has(rowKey(post)))];
}

function rowStatusFields(post: ShownPost, author: StoredMemberInfo, { endReason, members }: RowInputs) {
  const rest = { error: undefined, progress: undefined, entry: undefined, needsAuthor: false };
  if (!("stage" in post)) return { ...rest, status: "certified", entry: post } as const;
  // Only the author can propose a post, so an unproposed post from a retired device is treated as abandoned.
  const isAbandoned = post.stage === "sent" && author.device === "retired";
  const error = endReason ?? (isAbandoned ? `its author ${author.agent} is retired` : undefined);
  if (error !== undefined) return { ...rest, status: "failed", error, progress: post } as const;
  const status = post.stage === "recorded" ? "waiting" : "sent";
  return { ...rest, status, progress: post, needsAuthor: needsAuthorToCertify(post, members) } as const;
}

function findAuthorMember({ author }: Post, { members }: RowInputs): StoredMemberInfo {
  return members.find(({ agent }) => agent === author) ?? { agent: author, user: undefined, device: "ok" };
}

function authorState(post: Post, facts: RowInputs): AuthorState {
  const check = facts.checks.get(post);
  if (check === "unaccepted" || findAuthorMember(post, facts).device === "unaccepted") return "hidden";
  return check === "retired" || check === "suspended" ? "retired" : "active";
}

const isInWindow = ({ position }: TranscriptPost, { start }: RowInputs): boolean => (position ?? start) >= start;

/**
 * Returns the header of a post's row, or `undefined` if the post precedes the loaded window or its author's device has
 * not been accepted yet.
 */
export function buildRowHeader(post: ShownPost, facts: RowInputs): RowHeader | undefined {
  const state = authorState(post, facts);
  if (!isInWindow(post, facts) || state === "hidden") return undefined;
  const { author, content, hash, postId } = post;
  const context = readContext(content);
  const member = findAuthorMember(post, facts);
  return {
    key: rowKey(post),
    from: partyOfMember(member),
    author,
    mine: isViewerDevice(member, facts.viewer),
    at: context?.at,
    replyTo: context?.replyTo,
    receivedAt: facts.arrivals.get(hash) || undefined,
    content,
    ...rowStatusFields(post, member, facts),
    isUnread: facts.unread.has(hash),
    isRetired: state === "retired",
    hash,
    postId,
  };
}

/**
 * Returns a post's complete row, which is its header plus its displayed content, or `undefined` if the post has no row.
 */
export function buildRow(post: ShownPost, transcript: Transcript, index: number, facts: RowInputs): Row | undefined {
  const header = buildRowHeader(post, facts);
  if (header === undefined) return undefined;
  const above = index > 0 ? transcript.at(index - 1) : undefined;
  const followsHidden = above !== undefined && isInWindow(above, facts) && authorState(above, facts) === "hidden";
  return {
    ...header,
    ...buildPostDisplay(transcript, index, (one) => authorState(one, facts)),
    files: readContentCached(post.content).files,
    followsGap: post === facts.belowGap || followsHidden,
  };
}

/**
 * Returns whether any row refers to a post that may precede the loaded posts. If there is a gap, uncertified rows are
 * ignored, because the posts that they refer to are more likely to be in the gap.
 */
export function needsEarlierPosts(rows: readonly Row[], hasGap: boolean): boolean {
  return rows.some(
    ({ entry, marks, quotation }) =>
      (entry !== undefined || !hasGap) && (quotation === "not-shown" || marks.some(({ kind }) => kind === "unchecked")),
  );
}
