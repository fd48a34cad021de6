/**
 * Finds the conversation that replaces this one when a member has changed devices, and passes it to the app to show. A
 * conversation cannot follow a user to another device.
 */
import { addressWith } from "../../app/address_with.js";
import { replacementMembers } from "../../views/rules/device_switches.js";
import type { ConversationMember } from "../../conversations/rules/types.js";
import type { GroupAddress } from "../../rules/types.js";
import { useEndpoint } from "../provider.js";
import { chooseAfter } from "../selection.js";

/**
 * Returns an action that selects a new conversation with the members' current devices, or `undefined` if none can be
 * offered. The action selects nothing if the user has made another choice by the time the lookup ends.
 */
export function useReplaceConversation(
  members: readonly ConversationMember[],
  onSelect: ((address: GroupAddress) => void) | undefined,
): ((signal: AbortSignal) => Promise<void>) | undefined {
  const endpoint = useEndpoint();
  const next = replacementMembers(members);
  if (!endpoint || !next || !onSelect || endpoint.state.connection.reason === "read-only") return undefined;
  return (signal) => chooseAfter(() => addressWith(endpoint, next, { signal }), onSelect);
}
