/**
 * Formats members' names for a report, and detects names that look alike. Members choose their own names, and could
 * pick one that passes for another member's.
 */
import type { Member } from "../rules/evidence/history_lines.js";
import { toUserId } from "../rules/addresses.js";
import type { AgentAddress } from "../rules/types.js";
import { formatUserId } from "../rules/users/format_user_id.js";
import { looksAlike } from "./lookalike_names.js";

/**
 * Returns the name under which a report shows `agent`. A device is shown as its user, and the device's own name is
 * added only if another member has the same user.
 */
function memberDisplayName(members: readonly Member[], agent: AgentAddress): string {
  const name = agent.slice("agent:".length);
  const user = members.find((member) => member.agent === agent)?.user;
  if (user === undefined) return name;
  const isShared = members.some((other) => other.user === user && other.agent !== agent);
  return formatUserId(toUserId(user)) + (isShared ? ` on ${name}` : "");
}

/** Joins words into a list such as "ann, bob and eve". */
export const formatList = (words: readonly string[]): string =>
  [words.slice(0, -1).join(", "), words.at(-1)].filter(Boolean).join(" and ");

/**
 * Formats a list of agents as a report does, such as "ann, bob and eve". If the file's `members` are given, a device is
 * shown as its user, safely quoted.
 */
export function formatNames(
  agents: readonly { readonly agent: AgentAddress }[],
  members: readonly Member[] = [],
): string {
  return formatList(agents.map(({ agent }) => memberDisplayName(members, agent)).sort());
}

/**
 * Returns whether two members belong to different parties whose names look alike. A user cannot pass for an agent,
 * because a report formats the two differently.
 */
function areConfusable(one: Member, other: Member): boolean {
  if (one.user === undefined && other.user === undefined)
    return one.agent !== other.agent && looksAlike(one.agent, other.agent);
  if (one.user === undefined || other.user === undefined) return false;
  return one.user !== other.user && looksAlike(toUserId(one.user), toUserId(other.user));
}

/** Returns the members whose name looks like another member's, such as "alice" and "a1ice". */
export function findLookalikes(members: readonly Member[]): Member[] {
  return members.filter((member) => members.some((other) => areConfusable(member, other)));
}
