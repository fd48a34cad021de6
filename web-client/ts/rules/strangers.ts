/** Wherever room is short, strangers' conversations yield to the others. This says which they are. */
import type { Address, Conversation, Invitation } from "./types.js";

/** Neither list is enough: an invitation may have no post yet, and a block ends a group's invitation but not the group. */
export function fromStrangers(
  conversations: readonly Conversation[],
  invitations: readonly Invitation[],
): Set<Address> {
  const begun = conversations.filter(({ isFromStranger }) => isFromStranger);
  return new Set([...begun, ...invitations].map(({ address }) => address));
}
