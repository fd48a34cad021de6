/**
 * Decides when a member counts as having *moved* to another device, and who belongs in the replacement conversation. A
 * post goes to one device of each user, who may never open that device again. However, users also glance at a phone and
 * then return to their laptop, so using another device is not always a move. Does no I/O.
 */
import type { AgentAddress, Party } from "../../rules/types.js";
import type { Device } from "../../rules/users/device_list.js";
import { DAY_MS, HOUR_MS } from "../../rules/util/time.js";
import { signersNeeded } from "../../conversations/rules/membership.js";
import type { ServedConversation } from "../../conversations/rules/served.js";
import type { ConversationMember, ConversationSummary, RowHeader } from "../../conversations/rules/types.js";

/**
 * How long a device may miss posts before it counts as left, if its user is known to alternate between it and the other
 * device. It outlasts a long weekend away from the laptop.
 */
const ALTERNATING_MS = 7 * DAY_MS;

/**
 * Returns whether a post has been waiting long enough for the view to point out that a user it is waiting for has
 * switched devices. That takes an hour, because following the user to a new conversation would split the history. It is
 * immediate if there are no certified posts yet (`posts` is 0), or if the start of the wait (`since`) is unknown.
 */
export const shouldShowDeviceSwitch = (posts: number, since: number | undefined, now: number): boolean =>
  posts === 0 || since === undefined || now - since >= HOUR_MS;

/**
 * Sets `movedTo` on each awaited member whose user has a more recently used device in `later`. Sets none if the
 * remaining members can end the wait on their own, because in a large group someone has nearly always just used another
 * device, which is no reason to start a new conversation.
 */
export function withDeviceSwitches(
  members: ConversationMember[],
  later: ReadonlyMap<AgentAddress, Device>,
  posts: number,
): ConversationMember[] {
  const marked = members.map((member) => {
    const movedTo = member.isAwaited && later.get(member.agent);
    return movedTo ? { ...member, movedTo } : member;
  });
  const staying = marked.filter(({ movedTo, device }) => movedTo === undefined && device !== "retired");
  const hasQuorum = staying.length >= signersNeeded(members.length, posts === 0);
  return hasQuorum && staying.some(({ isAwaited }) => isAwaited) ? members : marked;
}

/**
 * Returns when a member counts as having moved to `later`, its user's most recently used device, in a group that
 * certifies posts without it. `rows` is the newest page. A device signs the newest post whenever it is opened, so the
 * posts after its last signature are those that it has missed. Returns `Infinity` if there are none.
 *
 * The first missed post must be an hour old. It must be a week old if the member has signed one of these posts since
 * `later` was registered, because its user then has both devices in use.
 */
export function absentMemberMovesAt(
  member: AgentAddress,
  later: Pick<Device, "registeredAt">,
  rows: readonly Pick<RowHeader, "entry" | "receivedAt" | "at">[],
): number {
  let missedSince = Infinity;
  for (const { entry, receivedAt, at } of rows.toReversed()) {
    if (entry === undefined) continue;
    const time = receivedAt ?? at;
    if ([...entry.actionSigners, ...entry.durabilitySigners].some(({ agent }) => agent === member))
      return missedSince + (time !== undefined && time < later.registeredAt ? HOUR_MS : ALTERNATING_MS);
    missedSince = time ?? missedSince;
  }
  return missedSince + HOUR_MS;
}

/**
 * Returns a conversation's members as a snapshot shows them, and after how long that changes even if nothing else does.
 * A post has been waiting for the `awaited` members since `since`. Needs only the stored device lists.
 */
export function describeMembers(
  loaded: Pick<ServedConversation, "members" | "newerDevices" | "total"> & {
    readonly rows: readonly RowHeader[];
    readonly hasNewer: boolean;
    readonly isEnded: boolean;
  },
  awaited: readonly AgentAddress[],
  since: number | undefined,
  now: number,
  pageSize: number,
): { members: ConversationMember[]; changesInMs: number } {
  const { newerDevices, total } = loaded;
  let members: ConversationMember[] = loaded.members.map((member) => ({
    ...member,
    isAwaited: awaited.includes(member.agent),
  }));
  if (awaited.length > 0 && shouldShowDeviceSwitch(total, since, now))
    members = withDeviceSwitches(members, new Map(newerDevices.map(({ agent, device }) => [agent, device])), total);
  let changesInMs = Infinity;
  const continuesWithout = !loaded.isEnded && signersNeeded(members.length, total === 0) < members.length;
  for (const { agent, device, isOutOfUse } of continuesWithout ? newerDevices : []) {
    const remainingMs = absentMemberMovesAt(agent, device, loaded.hasNewer ? [] : loaded.rows.slice(-pageSize)) - now;
    if (remainingMs > 0 && !isOutOfUse) changesInMs = Math.min(changesInMs, remainingMs);
    else members = members.map((member) => (member.agent === agent ? { ...member, movedTo: device } : member));
  }
  return { members, changesInMs };
}

/**
 * Returns the members to pass to `addressWith` for a replacement conversation. A member that has moved or is retired is
 * replaced by its user, and the rest keep their device. Returns `undefined` if a member to be replaced has no user,
 * because that user was erased.
 */
export function replacementMembers(members: readonly ConversationMember[]): Party[] | undefined {
  const next = members.map(({ agent, user, device, movedTo }) => (movedTo || device === "retired" ? user : agent));
  return next.every((party) => party !== undefined) ? next : undefined;
}

/**
 * Returns whether an entry in the conversation list should be labelled as involving a device that its user has since
 * switched from. The label distinguishes it from another active conversation with the same people. An entry without
 * such a counterpart is never labelled, because even brief use of another device would trigger the label.
 */
export function shouldLabelEarlierDevice(
  summary: ConversationSummary,
  summaries: readonly ConversationSummary[],
): boolean {
  const hasSameMembers = ({ members }: ConversationSummary): boolean =>
    members.length === summary.members.length && members.every((party) => summary.members.includes(party));
  return (
    summary.hasSwitchedDevice && summaries.some((other) => other !== summary && !other.isEnded && hasSameMembers(other))
  );
}
