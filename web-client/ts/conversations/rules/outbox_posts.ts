/** Presents the posts in the outbox like those that the engine has recorded, so that both get rows. Does no I/O. */
import type { Attempt, OutboxEntry } from "../../outbox/rules/entries.js";
import type { PostEvent } from "../../rules/events.js";
import type { AgentAddress } from "../../rules/types.js";
import type { Refusal } from "../../rules/unsent_posts.js";
import { signersNeeded } from "./membership.js";
import type { OutboxStatus } from "./types.js";

const INTERRUPTED: Refusal = { code: "closed", message: "the page was closed before the post was stored" };
const BEHIND_REFUSED: Refusal = {
  code: "delivery-pending",
  message: "an earlier post was not sent: retry or remove it",
};

/** Returns the event of a post without signatures. Its id stands in for its hash, which needs the members' cards. */
export function toPostEvent(
  { address, postId, content }: OutboxEntry,
  author: AgentAddress,
  members: number,
  isFirst: boolean,
): Omit<PostEvent, "content"> & { readonly content: string } {
  return {
    kind: "post",
    address,
    author,
    postId,
    hash: postId,
    content,
    stage: "recorded",
    signedBy: [],
    storedBy: [],
    signaturesNeeded: signersNeeded(members, isFirst),
    votesNeeded: signersNeeded(members, false),
    isSigning: false,
  };
}

/** Returns what a post's row says about it. `first` is the entry that leads its conversation's queue. */
export function describeUnsent(
  { state, reachedUpTo }: OutboxEntry,
  attempt: Attempt | undefined,
  first: OutboxEntry,
): { readonly outbox: OutboxStatus; readonly refusal: Refusal | undefined } {
  if (state.kind === "refused")
    return { outbox: { state: "refused", reachedUpTo }, refusal: { code: state.code, message: state.message } };
  if (state.kind === "interrupted")
    return { outbox: { state: "interrupted", fileNames: state.fileNames, reachedUpTo }, refusal: INTERRUPTED };
  if (attempt?.kind === "uploading")
    return { outbox: { state: "uploading", fraction: attempt.fraction, reachedUpTo }, refusal: undefined };
  const isBehindRefused = first.state.kind === "refused" || first.state.kind === "interrupted";
  const refusal = isBehindRefused ? BEHIND_REFUSED : attempt?.kind === "waiting" ? attempt.failure : undefined;
  return { outbox: { state: state.kind, reachedUpTo }, refusal };
}

/** Returns whether the next step of one of this device's posts is something that the device has to publish. */
export const awaitsPublish = (post: Omit<PostEvent, "content">): boolean =>
  post.stage === "recorded" || post.isSigning || (post.stage === "stored" && !post.storedBy.includes(post.author));
