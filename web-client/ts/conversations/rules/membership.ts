/**
 * Decides whether a device is a member of a conversation, and whether retired devices have ended that conversation.
 * These questions arise because a conversation's members are a fixed set of devices, whereas users add and retire
 * devices over time. Does no I/O.
 */
import { ConclaveError } from "../../rules/errors.js";
import type { Address, AgentAddress, Party, UserAddress } from "../../rules/types.js";
import { agentsInAddress, isGroup } from "./address.js";
import type { ConversationMember } from "./types.js";

/** The fields of a member that can be derived from the stored device lists. */
export type StoredMemberInfo = Omit<ConversationMember, "isAwaited" | "movedTo">;

/** The identity of the local endpoint, from whose point of view the conversation is shown. */
export interface Viewer {
  readonly address: AgentAddress;
  readonly user: UserAddress | undefined;
}

export const partyOfMember = ({ agent, user }: StoredMemberInfo): Party => user ?? agent;

/**
 * Returns the distinct parties (users, or agents without a user) among `members`. A user with several member devices
 * appears once.
 */
export const distinctParties = (members: readonly StoredMemberInfo[]): Party[] => [
  ...new Set(members.map(partyOfMember)),
];

/** Returns whether a member is the viewer or another device of the viewer's user. */
export const isViewerDevice = ({ agent, user }: StoredMemberInfo, viewer: Viewer): boolean =>
  agent === viewer.address || (user !== undefined && user === viewer.user);

/** Returns the distinct parties among `members`, except for the viewer's. */
export const otherParties = (members: readonly StoredMemberInfo[], viewer: Viewer): Party[] =>
  distinctParties(members.filter((member) => !isViewerDevice(member, viewer)));

/**
 * Returns whether the viewer is a device and `rawAddress` is a `group:` address that does not include it. This needs
 * checking because the specification implicitly adds the local agent to such an address, so a phone that opened a link
 * from the user's laptop would start a new, larger group.
 */
export const groupOmitsViewer = (rawAddress: Address, viewer: Viewer): boolean =>
  viewer.user !== undefined && isGroup(rawAddress) && !agentsInAddress(rawAddress).includes(viewer.address);

/**
 * Returns whether the `members` of a conversation that omits the device `own` include its user only through retired
 * devices. The user then cannot continue the conversation anywhere.
 */
export function isOnRetiredDevice(members: readonly StoredMemberInfo[], own: AgentAddress | undefined): boolean {
  const ownUser = members.find(({ agent }) => agent === own)?.user;
  const siblings = members.filter(({ agent, user }) => agent !== own && user !== undefined && user === ownUser);
  return siblings.length > 0 && siblings.every(({ device }) => device === "retired");
}

/**
 * Checks that the viewer may open the conversation at `rawAddress`, the address as the app passed it.
 *
 * @throws {@link ConclaveError} `not-a-member`, `user-not-in-group`, or `invalid-address` if all members are devices of
 *   the viewer's user.
 */
export function checkMembership(rawAddress: Address, members: readonly StoredMemberInfo[], viewer: Viewer): void {
  const sibling = members.find((member) => member.agent !== viewer.address && isViewerDevice(member, viewer));
  // A group address with a single name is not a link to somebody else's group: it means the conversation with that
  // agent.
  if (sibling === undefined && groupOmitsViewer(rawAddress, viewer) && agentsInAddress(rawAddress).length > 1)
    throw new ConclaveError(
      "user-not-in-group",
      "this device is not in the group. To start a group, use `addressWith`",
    );
  if (sibling === undefined) return;
  if (groupOmitsViewer(rawAddress, viewer)) {
    const advice = isOnRetiredDevice(members, viewer.address)
      ? "which is retired. Start a new one with `addressWith`"
      : "not on this one";
    throw new ConclaveError("not-a-member", `this conversation is on your device ${sibling.agent}, ${advice}`);
  }
  if (members.every((member) => isViewerDevice(member, viewer)))
    throw new ConclaveError("invalid-address", `a conversation needs a member besides the devices of ${viewer.user}`);
}

/** Returns how many members must sign the next post: all of them for the first post, and a quorum after that. */
export const signersNeeded = (members: number, isFirst: boolean): number =>
  isFirst ? members : members - Math.floor((members - 1) / 3);

/** Returns whether so many members are retired that no further post can be certified. */
const lacksQuorum = (members: number, retired: number, posts: number): boolean =>
  members - retired < signersNeeded(members, posts === 0);

const describeMember = ({ agent, user }: StoredMemberInfo): string =>
  user === undefined ? agent : `${agent} of ${user}`;

/**
 * Returns an error that explains why the agent `own` will never see another post certified, or `undefined` if the
 * conversation can continue. `posts` is the number of certified posts.
 */
export function conversationEndError(
  members: readonly StoredMemberInfo[],
  own: AgentAddress,
  posts: number,
): ConclaveError | undefined {
  const retired = members.filter(({ device }) => device === "retired");
  if (retired.some(({ agent }) => agent === own))
    return new ConclaveError("device-retired", "this device is retired, and cannot see what the others certify");
  if (!lacksQuorum(members.length, retired.length, posts)) return undefined;
  const who = `${retired.map(describeMember).join(" and ")} ${retired.length > 1 ? "are" : "is"}`;
  return new ConclaveError("certification-unavailable", `the conversation has ended, because ${who} retired`);
}

/** The facts that decide whether a member can post to a conversation. */
interface PostingFacts {
  readonly members: readonly StoredMemberInfo[];
  readonly total: number;
  readonly isHidden: boolean;
  readonly invitation: { readonly isWaiting: boolean } | undefined;
}

/**
 * Checks that the conversation has not ended, is not hidden, and is not a waiting invitation. An invitation's preview
 * is not a row, so a reply's context could not list it, and the stranger could replace it without causing a warning.
 */
export function checkCanPost({ members, total, isHidden, invitation }: PostingFacts, own: AgentAddress): void {
  const ending = conversationEndError(members, own, total);
  if (ending !== undefined) throw ending;
  if (isHidden)
    throw new ConclaveError("blocked", "the group is hidden: call `unhide`, or unblock the sender of its invitation");
  if (invitation?.isWaiting)
    throw new ConclaveError("certification-unavailable", "the invitation is still waiting: call `accept` first");
}
