/**
 * Finds the posts in a conversation that still need their author to be online. If a user presses Send and closes the
 * laptop, the other members can read the post, but often cannot certify it. Does no I/O.
 */
import type { AgentAddress } from "../../rules/types.js";
import type { StoredMemberInfo } from "./membership.js";
import type { RowHeader } from "./types.js";

/**
 * Returns whether the conversation is stuck on a post that a retired device proposed but never signed. No later post
 * can overtake such a post.
 */
export function isStuckOnRetiredAuthor(rows: readonly RowHeader[], members: readonly StoredMemberInfo[]): boolean {
  const isUnsignedBy = (agent: AgentAddress, { author, progress }: RowHeader): boolean =>
    author === agent && progress?.stage === "proposed" && !progress.signedBy.includes(author);
  return members.some(({ agent, device }) => device === "retired" && rows.some((row) => isUnsignedBy(agent, row)));
}

/** Returns the posts that still need their author, the device `own`, to be online, oldest first. */
export function postsNeedingAuthor(
  own: AgentAddress | undefined,
  rows: readonly RowHeader[],
  members: readonly StoredMemberInfo[],
): RowHeader[] {
  return isStuckOnRetiredAuthor(rows, members) ? [] : rows.filter((row) => row.author === own && row.needsAuthor);
}
