/** Loads and stores the user's choices to hide or unmute groups. `rules/group_states.ts` defines what they mean. */
import type { Endpoint } from "../endpoint/endpoint.js";
import { GROUP_CHOICE_PREFIX } from "../rules/conversation_keys.js";
import { ConclaveError } from "../rules/errors.js";
import { type GroupChoice, type GroupState, groupStates, type StoredGroupChoice } from "../rules/group_states.js";
import type { Address, Conversation } from "../rules/types.js";
import { isGroup } from "./rules/address.js";
import { conversationValueKey } from "./rules/conversation_key.js";

/** Returns a group's new choice, given its current one. */
export type GroupChoiceChange = (choice: GroupChoice | undefined) => GroupChoice | undefined;

/** Lists the stored choices of all groups. */
export const listGroupChoices = (endpoint: Endpoint): Promise<Parameters<typeof groupStates>[0]> =>
  endpoint.values.list<StoredGroupChoice>(GROUP_CHOICE_PREFIX);

/**
 * Returns the groups' states as the views apply them. A read-only store hides no group, because the user could neither
 * unhide it nor unblock its sender.
 */
export function groupStatesForViews(
  endpoint: Endpoint,
  choices: Parameters<typeof groupStates>[0],
  conversations?: readonly Conversation[],
): Map<Address, GroupState> {
  return endpoint.state.connection.reason === "read-only" ? new Map() : groupStates(choices, conversations);
}

/** Updates the stored choice for the group at `address`, which must be one of the `started` conversations. */
export async function updateGroupChoice(
  endpoint: Endpoint,
  address: Address,
  started: ReadonlyMap<Address, unknown>,
  change: GroupChoiceChange,
): Promise<void> {
  if (!isGroup(address)) throw new ConclaveError("invalid-address", `${address} is not a group: use \`block\``);
  if (!started.has(address)) throw new ConclaveError("not-found", "the group has not started");
  await endpoint.values.update<StoredGroupChoice>(conversationValueKey(GROUP_CHOICE_PREFIX, address), (stored) => {
    const choice = change(stored?.choice);
    return choice && { version: 1, address, choice };
  });
}
