/**
 * A conversation's members are fixed devices, while people come and go with theirs. This file decides what that means for one
 * device: whether it is a member, and whether retirements have ended the conversation. Does no I/O.
 */
import { ConclaveError } from "../../rules/errors.js";
import type { Address, AgentAddress, Party, UserAddress } from "../../rules/types.js";
import { agentsIn, isGroup } from "./address.js";
import type { ConversationMember } from "./types.js";

/** What the stored device lists say about a member. */
export type MemberFacts = Omit<ConversationMember, "isAwaited" | "movedTo">;

/** The endpoint that shows the conversation. */
export interface Viewer {
  readonly address: AgentAddress;
  readonly user: UserAddress | undefined;
}

export const partyOfMember = ({ agent, user }: MemberFacts): Party => user ?? agent;

/** A user with two devices among the members counts once. */
export const partiesOf = (members: readonly MemberFacts[]): Party[] => [...new Set(members.map(partyOfMember))];

/** Whether a member is the viewer, or another device of its user. */
export const isOwn = ({ agent, user }: MemberFacts, viewer: Viewer): boolean =>
  agent === viewer.address || (user !== undefined && user === viewer.user);

/**
 * Whether a device has opened a `group:` that does not name it. The specification then adds the device's name. So a phone that
 * opens its laptop's link would begin a new, larger group.
 */
export const omitsDevice = (written: Address, viewer: Viewer): boolean =>
  viewer.user !== undefined && isGroup(written) && !agentsIn(written).includes(viewer.address);

/**
 * `written` is the address as the app gave it.
 *
 * @throws {@link ConclaveError} `not-a-member`, `foreign-group`, or `invalid-address` if all members are the own user's.
 */
export function checkMembership(written: Address, members: readonly MemberFacts[], viewer: Viewer): void {
  const sibling = members.find((member) => member.agent !== viewer.address && isOwn(member, viewer));
  // One name alone is no link: it stands for the conversation with that agent.
  if (sibling === undefined && omitsDevice(written, viewer) && agentsIn(written).length > 1)
    throw new ConclaveError("foreign-group", "this group does not name this device. To begin one, use `addressWith`");
  if (sibling === undefined) return;
  if (omitsDevice(written, viewer))
    throw new ConclaveError("not-a-member", `this conversation is on your device ${sibling.agent}, not on this one`);
  if (members.every((member) => isOwn(member, viewer)))
    throw new ConclaveError("invalid-address", `a conversation needs a member besides the devices of ${viewer.user}`);
}

/** How many members must sign the next post. The first needs all of them. */
export const signersNeeded = (members: number, isFirst: boolean): number =>
  isFirst ? members : members - Math.floor((members - 1) / 3);

/** Whether too few members are left to certify a post. */
const lacksQuorum = (members: number, retired: number, posts: number): boolean =>
  members - retired < signersNeeded(members, posts === 0);

const describe = ({ agent, user }: MemberFacts): string => (user === undefined ? agent : `${agent} of ${user}`);

/** Returns why this agent will never see another post certified, or `undefined`. `posts` is the number of certified posts. */
export function endingOf(members: readonly MemberFacts[], own: AgentAddress, posts: number): ConclaveError | undefined {
  const retired = members.filter(({ device }) => device === "retired");
  if (retired.some(({ agent }) => agent === own))
    return new ConclaveError("device-retired", "this device is retired, and cannot see what the others certify");
  if (!lacksQuorum(members.length, retired.length, posts)) return undefined;
  const who = `${retired.map(describe).join(" and ")} ${retired.length > 1 ? "are" : "is"}`;
  return new ConclaveError("certification-unavailable", `the conversation has ended, because ${who} retired`);
}
