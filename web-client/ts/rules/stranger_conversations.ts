/** Identifies conversations started by strangers, which get lower priority wherever space is limited. */
import type { Address, Conversation, Invitation } from "./types.js";

/**
 * Returns the addresses of the conversations that strangers started. Both lists are needed: an invitation may have no
 * posts yet, and blocking an agent removes a group's invitation but not the group itself.
 */
export function strangerConversations(
  conversations: readonly Conversation[],
  invitations: readonly Pick<Invitation, "address">[],
): Set<Address> {
  const started = conversations.filter(({ isFromStranger }) => isFromStranger);
  return new Set([...started, ...invitations].map(({ address }) => address));
}
