/**
 * Decides whether a post cannot be certified until its author is back online. If a user presses Send and closes the
 * laptop, the other members can read the post, but often cannot certify it. Does no I/O.
 */
import type { PostEvent } from "../../rules/events.js";
import type { AgentAddress } from "../../rules/types.js";
import type { StoredMemberInfo } from "./membership.js";
import type { RowHeader } from "./types.js";

/**
 * Returns whether the other members are unable to certify `post` without its author, judging by the signatures and
 * votes that this device has.
 */
export function needsAuthorToCertify(post: PostEvent, members: readonly StoredMemberInfo[]): boolean {
  const { stage, author, signedBy, storedBy, votesNeeded, isSigning } = post;
  // Only the author can propose a post, and only after the previous post is certified. Every quorum must also include
  // the author's signature.
  if (stage === "recorded" || stage === "sent" || !signedBy.includes(author)) return true;
  // The author's device lists its own signature before that signature has been published to the other members.
  if (isSigning) return true;
  // The author can vote only after the other members have signed. With two or three members, every vote is required.
  const voters = members.filter(
    ({ agent, device }) => storedBy.includes(agent) || (agent !== author && device !== "retired"),
  );
  return voters.length < votesNeeded;
}

/**
 * Returns whether the conversation is stuck on a post that a retired device proposed but never signed. No later post
 * can overtake such a post.
 */
export function isStuckOnRetiredAuthor(rows: readonly RowHeader[], members: readonly StoredMemberInfo[]): boolean {
  const isUnsignedBy = (agent: AgentAddress, { author, progress }: RowHeader): boolean =>
    author === agent && progress?.stage === "proposed" && !progress.signedBy.includes(author);
  return members.some(({ agent, device }) => device === "retired" && rows.some((row) => isUnsignedBy(agent, row)));
}

/** Returns the posts that cannot be certified until their author, the device `own`, is back online, oldest first. */
export function postsNeedingAuthor(
  own: AgentAddress | undefined,
  rows: readonly RowHeader[],
  members: readonly StoredMemberInfo[],
): RowHeader[] {
  return isStuckOnRetiredAuthor(rows, members) ? [] : rows.filter((row) => row.author === own && row.needsAuthor);
}
