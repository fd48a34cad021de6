/**
 * Formats members' names for a report, and detects names that look alike. Members choose their own names, and could
 * pick one that passes for another member's.
 */
import type { Member } from "../rules/evidence/history_lines.js";
import { toUserId } from "../rules/addresses.js";
import type { AgentAddress } from "../rules/types.js";
import { formatUserId } from "../rules/users/format_user_id.js";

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
 * Normalises a name so that easily confused names become equal. An agent's name contains only `a` to `z`, digits and
 * hyphens, but a user id can also contain capitals and punctuation. Characters outside ASCII need no handling, because
 * a report shows them as escapes and warns about them.
 */
function normalizeConfusables(name: string): string {
  return name
    .toLowerCase()
    .replace(/[\s._-]/g, "")
    .replace(/[1i|]/g, "l")
    .replaceAll("0", "o")
    .replaceAll("rn", "m")
    .replaceAll("vv", "w");
}

/**
 * Returns whether two names or user ids are equal or easily confused, such as "alice" and "A1ice".
 *
 * Exported for Conclave's own tools. It may change or be removed in any release.
 *
 * @beta
 */
export function looksAlike(one: string, other: string): boolean {
  return normalizeConfusables(one) === normalizeConfusables(other);
}

/** Returns the members whose name looks like another member's, such as "alice" and "a1ice". */
export function findLookalikes(members: readonly Member[]): Member[] {
  const shapes = members.map(({ agent }) => normalizeConfusables(memberDisplayName(members, agent)));
  return members.filter((_, index) => shapes.some((shape, other) => other !== index && shape === shapes[index]));
}
