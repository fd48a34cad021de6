import { parseAgentName } from "@conclave/client/app";

/** Returns the name from an address of the form `agent:<name>`. */
export function agentName(address: string): string {
  return address.replace(/^agent:/, "");
}

/** Returns the names of the members in a conversation's address, excluding `own`. */
export function otherMemberNames(address: string, own: string): string[] {
  return address
    .replace(/^(agent|group):/, "")
    .split(",")
    .filter((name) => name !== own);
}

const MEMBERS_MAX = 32;

/**
 * Parses an address or a comma-separated list into agent names, dropping duplicates and `own`. Spaces do not separate
 * names, so that a sentence is not mistaken for a group.
 *
 * @throws Error with a message for the user.
 */
export function parseOtherMembers(text: string, own: string): string[] {
  const names = text.split(",").map((name) => name.trim().replace(/^(agent|group):/i, ""));
  const others = [...new Set(names.filter((name) => name !== "").map(parseAgentName))].filter((name) => name !== own);
  if (others.length === 0) throw new Error("Enter a name other than your own.");
  if (others.length >= MEMBERS_MAX)
    throw new Error(`A conversation can have up to ${MEMBERS_MAX} members, including you.`);
  return others;
}
