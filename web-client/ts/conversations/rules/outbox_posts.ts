/** Presents the posts in the outbox like those that the engine has recorded, so that both get rows. Does no I/O. */
import type { OutboxEntry, UnsentPost } from "../../outbox/rules/entries.js";
import type { PostEvent } from "../../rules/events.js";
import type { AgentAddress } from "../../rules/types.js";
import type { Refusal } from "../../rules/unsent_posts.js";
import { signersNeeded } from "./membership.js";
import type { OutboxStatus } from "./types.js";

const INTERRUPTED: Refusal = { code: "closed", message: "the page was closed before the post was stored" };
const BEHIND: Refusal = { code: "delivery-pending", message: "it waits for an earlier post that was not sent" };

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

function refusalOf({ entry: { state }, attempt }: UnsentPost): Refusal | undefined {
  if (state.kind === "refused") return { code: state.code, message: state.message };
  if (state.kind === "interrupted") return INTERRUPTED;
  return attempt?.kind === "uploading" ? undefined : attempt?.failure;
}

function statusOf({ entry: { state, reachedUpTo }, attempt }: UnsentPost): OutboxStatus {
  if (state.kind === "interrupted") return { state: "interrupted", fileNames: state.fileNames, reachedUpTo };
  if (attempt?.kind === "uploading") return { state: "uploading", fraction: attempt.fraction, reachedUpTo };
  return { state: state.kind, reachedUpTo };
}

/** Returns what a post's row says about it. `first` is the post that leads its conversation's queue. */
export function describeUnsent(
  post: UnsentPost,
  first: UnsentPost,
): { readonly outbox: OutboxStatus; readonly refusal: Refusal | undefined } {
  return { outbox: statusOf(post), refusal: refusalOf(post) ?? (refusalOf(first) && BEHIND) };
}

/** Returns whether the next step of one of this device's posts is something that the device has to publish. */
export const awaitsPublish = (post: Omit<PostEvent, "content">): boolean =>
  post.stage === "recorded" || post.isSigning || (post.stage === "stored" && !post.storedBy.includes(post.author));
