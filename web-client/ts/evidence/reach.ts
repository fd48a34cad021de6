/** The headline and the findings must agree on how far each member vouches for a file. */
import type { AgentAddress } from "../rules/types.js";
import { TIME_GAP_MS_MAX } from "./dates.js";
import type { Completeness, VerifiedExport } from "./verify.js";

/** The number of posts that a member's own signatures cover. A signature for one post covers all earlier ones, through their hashes. */
export function reachOf(member: AgentAddress, { posts, anchors, complete }: VerifiedExport): number {
  const has = (signers: readonly { readonly agent: AgentAddress }[]) => signers.some(({ agent }) => agent === member);
  const signed = posts.findLast((post) => has(post.actionSigners) || has(post.durabilitySigners));
  return Math.max(
    signed === undefined ? 0 : signed.position + 1,
    anchors.findLast(({ voters }) => has(voters))?.position ?? 0,
    complete.find(({ agent }) => agent === member)?.posts ?? 0,
  );
}

/** Whether a member says that it had posts beyond those that it confirms. */
export const hasMore = ({ pending }: Completeness): boolean => pending.unfinished > 0 || pending.staged;

/** The confirmations that do not fit the file's date, or without one the exporter's. */
export function misdatedOf({ complete, existedBefore }: VerifiedExport): Record<"postdated" | "stale", Completeness[]> {
  const fileMs = Date.parse(existedBefore ?? complete[0]?.time ?? "");
  return {
    postdated: complete.filter((word) => Date.parse(word.time) - fileMs > TIME_GAP_MS_MAX),
    // An exporter can put old confirmations under a new date, to hide what was said in between.
    stale: complete.filter((word) => fileMs - Date.parse(word.time) > TIME_GAP_MS_MAX),
  };
}

/** The members that have not confirmed that the conversation ends with the file's last post. */
export const silentOf = ({ complete, members, posts }: VerifiedExport): VerifiedExport["members"] =>
  members.filter(({ agent }) => !complete.some((word) => word.agent === agent && word.posts === posts.length));

/** The earliest time at which a member confirmed the file's last post, in milliseconds; `Infinity` if none has. */
export const confirmedAt = ({ complete, posts }: VerifiedExport): number =>
  Math.min(...complete.filter((word) => word.posts === posts.length).map(({ time }) => Date.parse(time)));
