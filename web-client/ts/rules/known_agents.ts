import type { AgentAddress, Contact } from "./types.js";

/** Returns the agents that the user knows and has not blocked. Only their files are downloaded without a click. */
export const knownAgents = (contacts: readonly Contact[]): Set<AgentAddress> =>
  new Set(contacts.filter(({ contactStatus }) => contactStatus === "known").map(({ agent }) => agent));
