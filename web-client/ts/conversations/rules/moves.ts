/**
 * Decides when a member counts as having *moved* to another device, and who belongs in the replacement conversation. A
 * post goes to one device of each user, who may never open that device again. However, users also glance at a phone and
 * then return to their laptop, so using another device is not always a move. Does no I/O.
 */
import type { AgentAddress, Party } from "../../rules/types.js";
import type { Device } from "../../rules/users/device_list.js";
import { HOUR_MS } from "../../rules/util/time.js";
import { signersNeeded } from "./membership.js";
import type { ConversationMember, ConversationSummary } from "./types.js";

/**
 * Returns whether a post has been waiting long enough to point out that an awaited user has switched devices. Starting
 * a new conversation would split the history of `posts` certified posts, so only a first post qualifies immediately. A
 * wait with an unknown start time counts as long enough.
 */
export const showsMoves = (posts: number, since: number | undefined, now: number): boolean =>
  posts === 0 || since === undefined || now - since >= HOUR_MS;

/**
 * Sets `movedTo` on each awaited member whose user has a more recently used device in `later`, unless the remaining
 * members can end the wait. In a large group, somebody has always just used a phone, which is no reason to split the
 * history.
 */
export function withMoves(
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
 * Returns the members to pass to `addressWith` for a replacement conversation. A member that has moved or is retired is
 * replaced by its user, and the rest keep their device. Returns `undefined` if a member to be replaced has no user,
 * because that user was erased.
 */
export function nextMembersOf(members: readonly ConversationMember[]): Party[] | undefined {
  const next = members.map(({ agent, user, device, movedTo }) => (movedTo || device === "retired" ? user : agent));
  return next.every((party) => party !== undefined) ? next : undefined;
}

/**
 * Returns whether an entry in the conversation list should be labelled as using an earlier device, to distinguish it
 * from another active conversation with the same people. An entry without such a counterpart is never labelled, because
 * a mere glance at another device would trigger the label.
 */
export function isEarlierLine(line: ConversationSummary, lines: readonly ConversationSummary[]): boolean {
  const hasSameMembers = ({ members }: ConversationSummary): boolean =>
    members.length === line.members.length && members.every((party) => line.members.includes(party));
  return line.hasEarlierDevice && lines.some((other) => other !== line && !other.isEnded && hasSameMembers(other));
}
