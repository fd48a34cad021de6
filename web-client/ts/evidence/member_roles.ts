/** Describes what each member did in a file: whether it wrote, and how far its signatures reach. Does no I/O. */
import type { Member } from "../rules/evidence/history_lines.js";
import { withCountedSignatures } from "./inactive_signers.js";
import type { VerifiedExport } from "./verify.js";
import { authorsOf, countVouchedPosts } from "./vouching.js";

/**
 * Groups the members by a phrase that says what they did, with the authors first. It speaks only of this file, because
 * a member may have written outside an excerpt, and it counts only the signatures that the verdict counts.
 */
export function groupMembersByRole(verified: VerifiedExport): Map<string, Member[]> {
  const result = withCountedSignatures(verified);
  const { members, posts } = result;
  const authors = authorsOf(result);
  const groups = new Map<string, Member[]>();
  for (const member of new Set([...authors, ...members])) {
    const describe = authors.includes(member) ? describeAuthor : describeSilentMember;
    const phrase = describe(countVouchedPosts(member.agent, result), posts.length);
    groups.set(phrase, [...(groups.get(phrase) ?? []), member]);
  }
  return groups;
}

/** Says where an author's signatures end, because the others could have replaced what the author wrote after that. */
function describeAuthor(vouched: number, total: number): string {
  if (vouched === 0) return "Named as an author, but not proven to have signed";
  return vouched < total ? `Wrote, but not proven to have signed after message ${vouched}` : "Wrote";
}

function describeSilentMember(vouched: number, total: number): string {
  if (vouched === 0) return "Wrote nothing in this file, and not proven to have signed it";
  return `Signed${vouched < total ? ` up to message ${vouched}` : ""} but wrote nothing in this file`;
}
