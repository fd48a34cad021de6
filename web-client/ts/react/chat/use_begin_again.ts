/** A conversation cannot follow a person to another device. This hook finds the one that takes its place, for the app to show. */
import { addressWith } from "../../app/address_with.js";
import { nextMembersOf } from "../../conversations/rules/moves.js";
import type { ConversationMember } from "../../conversations/rules/types.js";
import type { GroupAddress } from "../../rules/types.js";
import { useEndpoint } from "../provider.js";

/** Returns the action, or `undefined` if there is none to offer. */
export function useBeginAgain(
  members: readonly ConversationMember[],
  onSelect: ((address: GroupAddress) => void) | undefined,
): ((signal: AbortSignal) => Promise<void>) | undefined {
  const endpoint = useEndpoint();
  const next = nextMembersOf(members);
  if (!endpoint || !next || !onSelect || endpoint.state.connection.isReadOnly) return undefined;
  return async (signal) => onSelect(await addressWith(endpoint, next, { signal }));
}
