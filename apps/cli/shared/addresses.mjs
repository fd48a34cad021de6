// Reads a user or an agent from the command line. Every command takes the address that the others print, or that without its prefix.

import { UsageFailure } from "./failure.mjs";

/** `user:ben` and `ben` both give `ben`. An id that itself begins with `user:` or `agent:` needs the prefix. */
export function userIdOf(/** @type {string} */ text) {
  if (text.startsWith("agent:")) throw new UsageFailure(`${text} is an agent, and this command takes a user`);
  return text.replace(/^user:/, "");
}

/** `agent:assistant` and `assistant` both give `assistant`. */
export function agentNameOf(/** @type {string} */ text) {
  if (text.startsWith("user:")) throw new UsageFailure(`${text} is a user, and this command takes an agent's name`);
  return text.replace(/^agent:/, "");
}
