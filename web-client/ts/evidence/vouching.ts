/**
 * Computes how much of an export each member vouches for. The headline and the findings share this code so that they
 * agree.
 */
import type { AgentAddress } from "../rules/types.js";
import { TIME_GAP_MS_MAX } from "./date_marks.js";
import type { CompletenessStatement, VerifiedExport } from "./verify.js";

/**
 * Returns the number of posts that a member's own signatures cover. A signature on one post also covers all earlier
 * posts, through the hash chain.
 */
export function countVouchedPosts(member: AgentAddress, { posts, anchors, completeness }: VerifiedExport): number {
  const has = (signers: readonly { readonly agent: AgentAddress }[]) => signers.some(({ agent }) => agent === member);
  const signed = posts.findLast((post) => has(post.actionSigners) || has(post.durabilitySigners));
  return Math.max(
    signed === undefined ? 0 : signed.position + 1,
    anchors.findLast(({ voters }) => has(voters))?.position ?? 0,
    completeness.find(({ agent }) => agent === member)?.posts ?? 0,
  );
}

/** Returns the members that wrote at least one of the file's posts. */
export const authorsOf = ({ members, posts }: VerifiedExport): VerifiedExport["members"] =>
  members.filter(({ agent }) => posts.some(({ author }) => author === agent));

/** Returns whether a member reports pending posts beyond those that it confirms. */
export const hasPendingPosts = ({ pending }: CompletenessStatement): boolean =>
  pending.unfinished > 0 || pending.staged;

/**
 * Returns the members' confirmations that are dated too long after (`postdated`) or before (`stale`) the file's
 * timestamp. If the file has no timestamp, the time of the exporter's own confirmation is used.
 */
export function misdatedConfirmations({
  completeness,
  existedBefore,
}: VerifiedExport): Record<"postdated" | "stale", CompletenessStatement[]> {
  const fileMs = Date.parse(existedBefore ?? completeness[0]?.time ?? "");
  return {
    postdated: completeness.filter((word) => Date.parse(word.time) - fileMs > TIME_GAP_MS_MAX),
    // An exporter could combine old confirmations with a new timestamp, to hide what was said in between.
    stale: completeness.filter((word) => fileMs - Date.parse(word.time) > TIME_GAP_MS_MAX),
  };
}

/** Returns the members that have not confirmed that the conversation ends with the file's last post. */
export const unconfirmedMembers = ({ completeness, members, posts }: VerifiedExport): VerifiedExport["members"] =>
  members.filter(({ agent }) => !completeness.some((word) => word.agent === agent && word.posts === posts.length));

/**
 * Returns the earliest time at which a member confirmed the file's last post, in milliseconds since the epoch, or
 * `Infinity` if no member did.
 */
export const earliestConfirmationMs = ({ completeness, posts }: VerifiedExport): number =>
  Math.min(...completeness.filter((word) => word.posts === posts.length).map(({ time }) => Date.parse(time)));
