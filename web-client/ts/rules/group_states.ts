/**
 * Decides which groups are kept out of the user's sight, and which send pushes despite a blocked member. The views, the
 * conversation list, notifications and push subscriptions all use this one rule. Does no I/O.
 */
import type { Address, Conversation } from "./types.js";

/**
 * What the user has chosen for a group on this device. A `hidden` group is still signed, but is not shown and sends no
 * pushes. An `unmuted` group sends pushes even if one of its members is blocked.
 */
export type GroupChoice = "hidden" | "unmuted";

/** A group's state, if it has a special one. A `declined` group was an invitation whose sender is now blocked. */
export type GroupState = GroupChoice | "declined";

/** A value under `GROUP_CHOICE_PREFIX`. It includes the address, because a long address is hashed in the key. */
export interface StoredGroupChoice {
  readonly version: 1;
  readonly address: Address;
  readonly choice: GroupChoice;
}

/** Returns the state of each group that has one, given the stored choices as `Endpoint.values` lists them. */
export function groupStates(
  stored: readonly (readonly [key: string, value: StoredGroupChoice])[],
  conversations: readonly Conversation[] = [],
): Map<Address, GroupState> {
  const states = new Map<Address, GroupState>();
  for (const [, value] of stored) if (value?.version === 1) states.set(value.address, value.choice);
  for (const { address, isDeclined } of conversations) if (isDeclined) states.set(address, "declined");
  return states;
}

/** Returns whether a group in this state is kept out of the user's sight. */
export const isHiddenState = (state: GroupState | undefined): boolean => state === "hidden" || state === "declined";

/** Returns the addresses of the groups that are in the state `wanted`. */
export const groupsIn = (states: ReadonlyMap<Address, GroupState>, wanted: GroupState): Address[] =>
  [...states.keys()].filter((address) => states.get(address) === wanted);
