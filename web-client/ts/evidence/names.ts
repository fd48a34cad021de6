/**
 * A member chooses its own name, and could pick one that passes for another's. This file formats members' names for a report, and detects
 * names that look alike.
 */
import type { Member } from "../rules/evidence/certified.js";
import { idOf } from "../rules/addresses.js";
import type { AgentAddress } from "../rules/types.js";
import { userText } from "../rules/users/user_text.js";

/** A device goes by its user. Its own name is added only where two members have that user. */
function nameIn(members: readonly Member[], agent: AgentAddress): string {
  const name = agent.slice("agent:".length);
  const user = members.find((member) => member.agent === agent)?.user;
  if (user === undefined) return name;
  const isShared = members.some((other) => other.user === user && other.agent !== agent);
  return userText(idOf(user)) + (isShared ? ` on ${name}` : "");
}

/** Joins words as "ann, bob and eve". */
export const listText = (words: readonly string[]): string =>
  [words.slice(0, -1).join(", "), words.at(-1)].filter(Boolean).join(" and ");

/** Formats agents as a report does: "ann, bob and eve". With a file's `members`, it shows a device as its user, safely quoted. */
export function namesText(
  agents: readonly { readonly agent: AgentAddress }[],
  members: readonly Member[] = [],
): string {
  return listText(agents.map(({ agent }) => nameIn(members, agent)).sort());
}

/** Gives names that a reader easily confuses the same form. A name has only `a` to `z`, digits and hyphens; a user id has capitals too. */
function shapeOf(name: string): string {
  return name
    .toLowerCase()
    .replaceAll("-", "")
    .replace(/[1i]/g, "l")
    .replaceAll("0", "o")
    .replaceAll("rn", "m")
    .replaceAll("vv", "w");
}

/** Returns the members whose name looks like another member's, such as "alice" and "a1ice". */
export function lookalikes(members: readonly Member[]): Member[] {
  const shapes = members.map(({ agent }) => shapeOf(nameIn(members, agent)));
  return members.filter((_, index) => shapes.some((shape, other) => other !== index && shape === shapes[index]));
}
