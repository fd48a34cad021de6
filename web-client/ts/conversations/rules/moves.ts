/**
 * A post goes to one device of each user, and she may never open that device again. But people also glance at a phone and return to their
 * laptop. This file decides when a member counts as *moved*, and who is in the conversation that follows. Does no I/O.
 */
import type { AgentAddress, Party } from "../../rules/types.js";
import type { Device } from "../../rules/users/device_list.js";
import { HOUR_MS } from "../../rules/util/time.js";
import { signersNeeded } from "./membership.js";
import type { ConversationMember, ConversationSummary } from "./types.js";

/**
 * Whether a post has waited long enough to name an awaited user's other device. A new conversation would split a history of certified
 * `posts`, so only a first post gets that at once. A wait without a date counts as old.
 */
export const showsMoves = (posts: number, since: number | undefined, now: number): boolean =>
  posts === 0 || since === undefined || now - since >= HOUR_MS;

/**
 * Gives each awaited member its user's `later` device, unless other members can end the wait. In a large group, somebody has always just
 * used a phone, and that is no reason to split its history.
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

/** What to pass to `addressWith`. Only a member who has moved or is retired gets another device. An erased user has none. */
export function nextMembersOf(members: readonly ConversationMember[]): Party[] | undefined {
  const next = members.map(({ agent, user, device, movedTo }) => (movedTo || device === "retired" ? user : agent));
  return next.every((party) => party !== undefined) ? next : undefined;
}

/** Whether a line needs a mark that tells it from another with the same people. A single line gets none, or each glance would mark it. */
export function isEarlierLine(line: ConversationSummary, lines: readonly ConversationSummary[]): boolean {
  const hasSameMembers = ({ members }: ConversationSummary): boolean =>
    members.length === line.members.length && members.every((party) => line.members.includes(party));
  return line.hasEarlierDevice && lines.some((other) => other !== line && !other.isEnded && hasSameMembers(other));
}
