/**
 * Decides which signatures count once a member is no longer active. A stolen key still produces valid signatures after
 * its device is retired, so only those count that a checkpoint shows to be older (decision 0098). Does no I/O.
 */
import type { SignerState } from "../rules/evidence/signer_states.js";
import type { AgentAddress } from "../rules/types.js";
import type { ExportVerification, VerifiedExport } from "./verify.js";

/** Returns the members that the file's timestamp does not list as active. */
export const inactiveMembers = ({ states }: Pick<VerifiedExport, "states">): SignerState[] =>
  states.filter(({ state }) => state !== "active");

/**
 * Returns a valid file as its report reads it: without the inactive members' votes and confirmations, which no
 * checkpoint lists, and without their uncovered signatures. A post can therefore lack its author's signature.
 */
export function withCountedSignatures<Result extends ExportVerification>(result: Result): Result {
  if (!result.signaturesValid) return result;
  const inactive = new Set(inactiveMembers(result).map(({ agent }) => agent));
  if (inactive.size === 0) return result;
  const isActive = ({ agent }: { readonly agent: AgentAddress }): boolean => !inactive.has(agent);
  return {
    ...result,
    posts: result.posts.map((post, index) => ({
      ...post,
      actionSigners: post.actionSigners.filter(
        (signer) => isActive(signer) || result.coverage[index]?.signers.includes(signer.agent),
      ),
      durabilitySigners: post.durabilitySigners.filter(isActive),
    })),
    anchors: result.anchors.map((anchor) => ({ ...anchor, voters: anchor.voters.filter(isActive) })),
    completeness: result.completeness.filter(isActive),
  };
}

/** Returns the state of a post's author, if that member is inactive and no checkpoint covers the post. */
export function uncoveredAuthorState(result: ExportVerification, index: number): SignerState | undefined {
  const author = result.posts[index]?.author;
  if (!result.signaturesValid || author === undefined) return undefined;
  const inactive = inactiveMembers(result).find(({ agent }) => agent === author);
  return inactive && !result.coverage[index]?.signers.includes(author) ? inactive : undefined;
}
