/**
 * Computes the *header* of a post's row: everything that a page displays about the post except its formatted content.
 * Does no I/O. Start at `buildRowHeader`.
 *
 * A *row* is a post that is ready to display. An *announced* post is one that members can read before it is certified.
 */
import { readContext } from "../../rules/content/read.js";
import type { AuthorState } from "../../rules/display/display.js";
import type { PostEvent } from "../../rules/events.js";
import type { Address, AgentAddress, HistoryEntry, Post } from "../../rules/types.js";
import { needsAuthor, type Refusal } from "../../rules/unsent_posts.js";
import type { DeviceCheck } from "../../users/rules/author_check.js";
import { isViewerDevice, type StoredMemberInfo, partyOfMember, type Viewer } from "./membership.js";
import type { RowHeader } from "./types.js";

/** What the store knows about a post, apart from the post itself. */
export interface PostFacts extends Pick<RowHeader, "key" | "receivedAt" | "isUnread" | "outbox"> {
  /** Why this device could not send the post, or its signature or vote for it. */
  readonly refusal: Refusal | undefined;
  /** The result of checking the device that wrote the post. */
  readonly check: DeviceCheck;
  /** Whether the post is one of the newest, which were fetched ahead of the others while the endpoint catches up. */
  readonly isPreview: boolean;
}

/** A certified, announced or unsent post, as the store owner serves it to a view. */
export type ServedPost = (HistoryEntry | PostEvent) & PostFacts;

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
   * The reason why this agent will never see another post certified, or `undefined` if the conversation has not ended.
   */
  readonly endReason: string | undefined;
}

type PostIdentity = Pick<Post, "author" | "postId">;

/**
 * Returns the key of a post's row, made of its author and post id. The hash would not be stable, because a dishonest
 * author can announce one text and get another certified. The key is unique because the engine stores only one post per
 * author and id.
 */
export const rowKey = ({ author, postId }: PostIdentity): string => `${author} ${postId}`;

/** Splits a row's key into its author and post id, or returns `undefined` if the key is malformed. */
export function parseRowKey(key: string): { author: AgentAddress; postId: string } | undefined {
  const [, author, postId] = /^(agent:[a-z0-9-]+) (\S+)$/.exec(key) ?? [];
  return author === undefined || postId === undefined ? undefined : { author: author as AgentAddress, postId };
}

/**
 * Returns a conversation's uncertified posts: `pending`, which the endpoint has read, and `preview`, the newest of the
 * posts that it has not caught up with yet.
 */
export function uncertifiedPosts<P extends PostIdentity & { readonly address: Address }>(
  { posts, previews }: { posts: readonly P[]; previews: readonly { address: Address; posts: readonly P[] }[] },
  address: Address,
): { pending: P[]; preview: P[] } {
  const pending = posts.filter((post) => post.address === address);
  const newest = previews.find((preview) => preview.address === address)?.posts ?? [];
  const read = new Set(newest.length > 0 ? pending.map(rowKey) : []);
  return { pending, preview: newest.filter((post) => !read.has(rowKey(post))) };
}

/** Appends the uncertified posts to the history entries, except for previewed ones that are certified already. */
export function appendPending<E extends PostIdentity, P extends PostIdentity>(
  entries: readonly E[],
  pending: readonly P[],
): readonly (E | P)[] {
  if (pending.length === 0) return entries;
  const ids = new Set(pending.map(({ postId }) => postId));
  const certified = new Set(entries.filter(({ postId }) => ids.has(postId)).map(rowKey));
  return [...entries, ...pending.filter((post) => !certified.has(rowKey(post)))];
}

function rowStatusFields(
  post: HistoryEntry | PostEvent,
  author: StoredMemberInfo,
  endReason: string | undefined,
  { outbox, refusal }: Pick<PostFacts, "outbox" | "refusal">,
) {
  const reason = { error: refusal?.message, errorCode: refusal?.code };
  const rest = { ...reason, outbox, progress: undefined, entry: undefined, needsAuthor: false };
  if (!("stage" in post)) return { ...rest, status: "certified", entry: post } as const;
  // Only the author can propose a post, so an unproposed post from a retired device is treated as abandoned.
  const isAbandoned = post.stage === "sent" && author.device === "retired";
  const error = endReason ?? (isAbandoned ? `its author ${author.agent} is retired` : undefined);
  if (error !== undefined) return { ...rest, status: "failed", error, errorCode: undefined, progress: post } as const;
  if (outbox?.state === "refused" || outbox?.state === "interrupted")
    return { ...rest, status: "failed", progress: post } as const;
  const status = post.stage === "recorded" ? "waiting" : "sent";
  return { ...rest, status, progress: post, needsAuthor: needsAuthor(post) } as const;
}

function findAuthorMember({ author }: Post, { members }: RowInputs): StoredMemberInfo {
  return members.find(({ agent }) => agent === author) ?? { agent: author, user: undefined, device: "ok" };
}

/** Returns how a post's author affects its display. */
export function authorState(post: ServedPost, facts: RowInputs): AuthorState {
  if (post.check === "unaccepted" || findAuthorMember(post, facts).device === "unaccepted") return "hidden";
  return post.check === "ok" ? "active" : "retired";
}

/** Returns whether a post is not one of those that precede the window. */
export const isInWindow = (post: ServedPost, { start }: Pick<RowInputs, "start">): boolean =>
  !("position" in post) || post.position >= start;

/**
 * Each post's latest header, and the inputs that it depends on. A member who catches up may have hundreds of
 * uncertified posts, whose headers are asked for again at each stage of the first.
 */
const builtHeaders = /* @__PURE__ */ new WeakMap<ServedPost, { readonly basis: string; readonly header: RowHeader }>();

/**
 * Returns the header of a post's row, or `undefined` if the post precedes the loaded window or its author's device has
 * not been accepted yet.
 */
export function buildRowHeader(served: ServedPost, facts: RowInputs): RowHeader | undefined {
  const state = authorState(served, facts);
  if (!isInWindow(served, facts) || state === "hidden") return undefined;
  const member = findAuthorMember(served, facts);
  const from = partyOfMember(member);
  const mine = isViewerDevice(member, facts.viewer);
  const basis = `${from} ${mine} ${member.device} ${facts.endReason}`;
  const last = builtHeaders.get(served);
  if (last?.basis === basis) return last.header;
  const { key, receivedAt, isUnread, check: _check, isPreview: _isPreview, outbox, refusal, ...post } = served;
  const { author, content, hash, postId } = post;
  const context = readContext(content);
  const header = {
    key,
    from,
    author,
    mine,
    at: context?.at,
    replyTo: context?.replyTo,
    receivedAt,
    content,
    ...rowStatusFields(post, member, facts.endReason, { outbox, refusal }),
    isUnread,
    isRetired: state === "retired",
    hash,
    postId,
  };
  builtHeaders.set(served, { basis, header });
  return header;
}
