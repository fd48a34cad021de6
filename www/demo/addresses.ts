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

/** The description of a valid agent name that is shown to users. */
export const NAME_RULE =
  "3 to 32 lower-case letters or digits (such as alice), with single hyphens allowed between them";

const NAME = /^(?=.{3,32}$)[a-z0-9]+(-[a-z0-9]+)*$/;
const MEMBERS_MAX = 32;

/**
 * Parses an address or a comma-separated list into agent names, dropping duplicates and `own`. Spaces do not separate
 * names, so that a sentence is not mistaken for a group.
 *
 * @throws Error with a message for the user.
 */
export function parseOtherMembers(text: string, own: string): string[] {
  const names = text.split(",").map((name) => name.trim().replace(/^(agent|group):/, ""));
  const others = [...new Set(names)].filter((name) => name !== "" && name !== own);
  const wrong = others.find((name) => !NAME.test(name));
  if (wrong !== undefined)
    throw new Error(`"${wrong}" is not a valid name. Use ${NAME_RULE}. Separate names with commas.`);
  if (others.length === 0) throw new Error("Enter a name other than your own.");
  if (others.length >= MEMBERS_MAX)
    throw new Error(`A conversation can have up to ${MEMBERS_MAX} members, including you.`);
  return others;
}
