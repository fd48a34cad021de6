// Parses user and agent arguments. Every command accepts an address as the other commands print it, with or without its
// prefix.

import { UsageFailure } from "./failure.mjs";

/**
 * Returns the user id in `text`: both `user:ben` and `ben` yield `ben`. The prefix is required for an id that itself
 * starts with `user:` or `agent:`.
 */
export function parseUserId(/** @type {string} */ text) {
  if (text.startsWith("agent:")) throw new UsageFailure(`${text} is an agent, but this command expects a user`);
  return text.replace(/^user:/, "");
}

/** Returns the agent name in `text`: both `agent:assistant` and `assistant` yield `assistant`. */
export function parseAgentName(/** @type {string} */ text) {
  if (text.startsWith("user:")) throw new UsageFailure(`${text} is a user, but this command expects an agent's name`);
  return text.replace(/^agent:/, "");
}
