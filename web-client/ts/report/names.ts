/** Members' names in a report. */
import type { AgentAddress } from "../types.js";

/** Formats agents as "ann, bob and eve". */
export function namesText(agents: readonly { readonly agent: AgentAddress }[]): string {
  const names = agents.map(({ agent }) => agent.slice("agent:".length)).sort();
  return [names.slice(0, -1).join(", "), names.at(-1)].filter(Boolean).join(" and ");
}

/** Gives names that a reader easily confuses the same form. A name has only `a` to `z`, digits and hyphens. */
function shapeOf(name: string): string {
  return name
    .replaceAll("-", "")
    .replace(/[1i]/g, "l")
    .replaceAll("0", "o")
    .replaceAll("rn", "m")
    .replaceAll("vv", "w");
}

/** Returns the members whose name looks like another member's, such as "alice" and "a1ice". */
export function lookalikes<Named extends { readonly agent: AgentAddress }>(members: readonly Named[]): Named[] {
  return members.filter((one) => members.some((other) => other !== one && shapeOf(other.agent) === shapeOf(one.agent)));
}

/** Nothing else in a sentence looks like this: it has no space, and a program's address has no `@`. */
const MAIL_ADDRESS = /^[\w.+-]+@[a-z\d.-]+$/i;

/** Whether a user id has spaces, or characters outside ASCII. Either can make it look like another id. */
export const isUnusual = (userId: string): boolean => /[^!-~]/.test(userId);

/** Such as `dana@example.org` or `user "auth0|5f7c"`. Every character outside ASCII is written as its code. */
export function userText(userId: string): string {
  if (MAIL_ADDRESS.test(userId)) return userId;
  const code = (unit: string): string => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`;
  return `user ${JSON.stringify(userId).replace(/[^ -~]|(?<= ) /g, code)}`;
}
