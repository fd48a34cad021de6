/** Describes the members that wrote none of a file's messages, such as a deal's witnesses. Does no I/O. */
import type { Member } from "../rules/evidence/history_lines.js";
import { withCountedSignatures } from "./inactive_signers.js";
import type { VerifiedExport } from "./verify.js";
import { authorsOf, countVouchedPosts } from "./vouching.js";

/**
 * Groups the members without a post by a phrase that says what they did. It speaks only of this file, because they may
 * have written outside an excerpt, and it counts only the signatures that the verdict counts.
 */
export function groupSilentMembers(verified: VerifiedExport): Map<string, Member[]> {
  const result = withCountedSignatures(verified);
  const { members, posts } = result;
  const authors = authorsOf(result);
  const groups = new Map<string, Member[]>();
  for (const member of members.filter((one) => !authors.includes(one))) {
    const phrase = describeSigning(countVouchedPosts(member.agent, result), posts.length);
    groups.set(phrase, [...(groups.get(phrase) ?? []), member]);
  }
  return groups;
}

function describeSigning(vouched: number, total: number): string {
  if (vouched === 0) return "Wrote nothing in this file, and not proven to have signed it";
  return `Signed${vouched < total ? ` up to message ${vouched}` : ""} but wrote nothing in this file`;
}
