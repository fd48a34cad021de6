/**
 * Decides which status to show below a post. A bare signature count would tell the user neither whom the post is
 * waiting for nor whether it is safe to leave. Does no I/O.
 */
import type { PostEvent } from "../../../rules/events.js";
import type { AgentAddress, Party } from "../../../rules/types.js";
import { distinctParties } from "../../../conversations/rules/membership.js";
import type { ConversationMember, Row } from "../../../conversations/rules/types.js";
import { membersCausingWait } from "./witnesses.js";

/**
 * The time after which an uncertified post counts as overdue. Most posts are certified sooner, and a user who has
 * pressed Send is still watching.
 */
export const OVERDUE_MS = 1_500;

/**
 * Returns the time until a post sent at `since` becomes *overdue*, at which point the chat shows what it is waiting
 * for. A `since` in the future counts as now, so a wrong clock cannot extend the delay.
 */
export const overdueInMs = (now: number, since = now): number => Math.max(Math.min(since, now) + OVERDUE_MS - now, 0);

/**
 * A post's progress towards certification, as shown to the user. Each `kind` is also the key of its text in
 * `ChatLabels`.
 */
export type PostDisplayStatus =
  | { readonly kind: "sending" | "waitingToSend" | "waitingForLogin" | "uploading" | "notSent" }
  | { readonly kind: "sent" | "mustBeOnline" | "certified" | "certificationFailed" }
  | {
      readonly kind: "waitingFor" | "waitingThenMustBeOnline" | "queuedBehindPost";
      readonly members: readonly Party[];
    };

/**
 * What the chat's banners already say about pending posts. Rows omit this information, so that each wait is reported
 * only once.
 */
export interface PendingPostBannerInfo {
  /** Whether a banner names the members that have `isAwaited` set. */
  readonly namesAwaited: boolean;
  /** Whether a banner says which of the user's posts need this device to be online again. */
  readonly asksToComeBack: boolean;
}

/** The state of the chat that is needed to compute a post's `PostDisplayStatus`. */
export interface PostStatusContext {
  readonly own: AgentAddress | undefined;
  readonly members: readonly ConversationMember[];
  readonly witnesses?: readonly Party[];
  /** Whether no post can be certified in this chat, however long the user waits. */
  readonly isFinal: boolean;
  /**
   * Whether this post must wait until another, already proposed post is certified. If so, the delay does not imply that
   * this post's author is offline.
   */
  readonly isQueued?: boolean;
  readonly noticed?: PendingPostBannerInfo;
}

export const isProposed = ({ progress }: Row): boolean =>
  progress?.stage === "proposed" || progress?.stage === "stored";

/**
 * Returns the members that have completed a proposed post's current step (signing or storing), and how many are
 * required.
 */
function currentStepProgress(post: PostEvent): {
  readonly done: readonly AgentAddress[];
  readonly needed: number;
} {
  return post.stage === "stored"
    ? { done: post.storedBy, needed: post.votesNeeded }
    : { done: post.signedBy, needed: post.signaturesNeeded };
}

/** Returns how many of the `awaited` members must respond for a post to complete its current step. */
export function membersStillNeeded(post: PostEvent | undefined, awaited: number): number {
  if (post === undefined) return awaited;
  const { done, needed } = currentStepProgress(post);
  return done.length < needed ? Math.min(needed - done.length, awaited) : awaited;
}

/**
 * Returns the other members that a post is waiting for. Until the author's signature is published, the others can do
 * nothing, so only the author counts.
 */
function pendingMembersFor(post: PostEvent, { own, members }: PostStatusContext): Party[] {
  const isSigned = post.signedBy.includes(post.author) && !post.isSigning;
  const isMissing = (agent: AgentAddress): boolean =>
    isSigned ? !currentStepProgress(post).done.includes(agent) : agent === post.author;
  return distinctParties(
    members.filter(({ agent, device }) => agent !== own && device !== "retired" && isMissing(agent)),
  );
}

export const areSameParties = (some: readonly Party[], others: readonly Party[]): boolean =>
  some.length === others.length && some.every((party) => others.includes(party));

/**
 * Returns whether a banner already names exactly these members. In a group, a post can be waiting for different members
 * than the conversation as a whole.
 */
function areNamedInNotice(parties: readonly Party[], { members, noticed }: PostStatusContext): boolean {
  if (!noticed?.namesAwaited) return false;
  return areSameParties(parties, distinctParties(members.filter(({ isAwaited }) => isAwaited)));
}

export function postDisplayStatus(row: Row, facts: PostStatusContext, isOverdue: boolean): PostDisplayStatus {
  const { status, progress, outbox } = row;
  if (progress === undefined) return { kind: "certified" };
  if (status === "failed") return { kind: row.errorCode ? "notSent" : "certificationFailed" };
  if (outbox?.state === "uploading") return { kind: "uploading" };
  if (outbox?.state === "held" && isOverdue) return { kind: "waitingForLogin" };
  if (status === "waiting") return { kind: isOverdue ? "waitingToSend" : "sending" };
  if (facts.isFinal) return { kind: "sent" };
  const isOwn = row.author === facts.own;
  // For the user's own post, "Sent" would suggest that it is safe to leave.
  if (!isOverdue) return { kind: isOwn ? "sending" : "sent" };
  // A previewed post (shown ahead of the backlog after time offline) has no time yet. The others may have certified it
  // long ago.
  if (!isOwn && progress.stage === "sent" && row.receivedAt === undefined) return { kind: "sent" };
  const awaited = pendingMembersFor(progress, facts);
  const members = membersCausingWait(awaited, facts.witnesses ?? [], membersStillNeeded(progress, awaited.length));
  // Name the awaited members even if a banner already does. Otherwise the status would suggest that the user only has
  // to stay online for the post to be certified.
  if (isOwn && row.needsAuthor && !facts.noticed?.asksToComeBack)
    return members.length > 0 ? { kind: "waitingThenMustBeOnline", members } : { kind: "mustBeOnline" };
  if (members.length === 0 || areNamedInNotice(awaited, facts)) return { kind: "sent" };
  return { kind: facts.isQueued ? "queuedBehindPost" : "waitingFor", members };
}
