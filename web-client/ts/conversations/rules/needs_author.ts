/**
 * A person presses Send and closes her laptop. The others can read her post, but often they cannot certify it until she returns. This file
 * decides when that is so. Does no I/O.
 */
import type { PostEvent } from "../../rules/events.js";
import type { AgentAddress } from "../../rules/types.js";
import type { MemberFacts } from "./membership.js";
import type { RowHeader } from "./types.js";

/** Whether all the other members together could not certify a post, by the signatures and votes that this device has. */
export function needsAuthor(post: PostEvent, members: readonly MemberFacts[]): boolean {
  const { stage, author, signedBy, storedBy, votesNeeded, isSigning } = post;
  // Only the author can propose a post, and only after the one before it is certified. No quorum counts without her signature.
  if (stage === "recorded" || stage === "sent" || !signedBy.includes(author)) return true;
  // The author's own device lists its signature before the others can have it.
  if (isSigning) return true;
  // She can vote only after the others have signed. Two or three members need every vote.
  const voters = members.filter(
    ({ agent, device }) => storedBy.includes(agent) || (agent !== author && device !== "retired"),
  );
  return voters.length < votesNeeded;
}

/** Whether a retired device has proposed a post and not signed it. No later post can pass that one. */
export function isStopped(rows: readonly RowHeader[], members: readonly MemberFacts[]): boolean {
  return rows.some(
    ({ author, progress }) =>
      progress?.stage === "proposed" &&
      !progress.signedBy.includes(author) &&
      members.some(({ agent, device }) => agent === author && device === "retired"),
  );
}

/** The posts for which the device `own` should come online again, oldest first. */
export function postsNeeding(
  own: AgentAddress | undefined,
  rows: readonly RowHeader[],
  members: readonly MemberFacts[],
): RowHeader[] {
  return isStopped(rows, members) ? [] : rows.filter((row) => row.author === own && row.needsAuthor);
}
