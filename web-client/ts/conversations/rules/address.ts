/**
 * Parses and normalises conversation addresses. One conversation can be written in several ways, such as `agent:bob`,
 * `group:bob` and `group:bob,alice`, and each is converted to the form that the endpoint reports and the form that
 * members share (the conversation specification, "Addresses and membership"). Does no I/O.
 */
import { canonicalAddress, isAgentName, agentNamesIn } from "../../rules/addresses.js";
import { ConclaveError } from "../../rules/errors.js";
import type { Address, AgentAddress, GroupAddress } from "../../rules/types.js";
import type { ConversationAddresses } from "./types.js";

const MEMBERS_MAX = 32;

export const isGroup = (address: string): address is GroupAddress => address.startsWith("group:");

/** A predicate that matches the conversations that may have changed. */
export type AddressFilter = (address: Address) => boolean;

/** Returns the agents that an address lists explicitly. */
export const agentsInAddress = (address: Address): AgentAddress[] =>
  agentNamesIn(address).map((name) => `agent:${name}` as const);

/** Returns all members of the conversation at an address, including `own`, in sorted order. */
export const membersOf = (address: Address, own: AgentAddress): AgentAddress[] =>
  [...new Set([own, ...agentsInAddress(address)])].sort();

export const toGroupAddress = (agents: readonly AgentAddress[]): GroupAddress =>
  `group:${agents.flatMap(agentNamesIn).join()}`;

/**
 * Returns the two forms of a conversation's address, given any spelling of it: the canonical form that this endpoint
 * reports, and the `group:` form that is the same for every member.
 */
export function toConversationAddresses(rawAddress: Address, own: AgentAddress): ConversationAddresses {
  return { address: canonicalAddress(rawAddress, own), sharedAddress: toGroupAddress(membersOf(rawAddress, own)) };
}

/**
 * Checks a conversation's member count, which includes the local agent.
 *
 * @throws {@link ConclaveError} `invalid-address` unless there are 2 to 32 members.
 */
export function checkMemberCount(members: number): void {
  if (members < 2) throw new ConclaveError("invalid-address", "a conversation needs a member besides yourself");
  if (members > MEMBERS_MAX)
    throw new ConclaveError(
      "invalid-address",
      `a conversation can have at most ${MEMBERS_MAX} members, got ${members}`,
    );
}

/** Returns whether a value is `agent:` followed by a valid agent name. */
export const isAgentAddress = (value: unknown): value is AgentAddress =>
  typeof value === "string" && value.startsWith("agent:") && isAgentName(value.slice("agent:".length));

/** Formats an invalid argument for an error message, truncating long strings. */
export const quoteForError = (value: unknown): string =>
  typeof value === "string" ? JSON.stringify(value.slice(0, 64)) : `a value of type ${typeof value}`;

/**
 * Converts a name that a person has typed to an agent's name, by trimming it and converting it to lower case. Other
 * functions accept only the exact name, so call this on the value of a form field first.
 *
 * @example
 * ```ts
 * parseAgentName(" Alice "); // "alice"
 * ```
 *
 * @throws {@link client!ConclaveError ConclaveError} `invalid-address`, with a message that tells the person what to
 *   type.
 */
export function parseAgentName(text: string): string {
  const name = typeof text === "string" ? text.trim().toLowerCase() : text;
  if (isAgentName(name)) return name;
  throw new ConclaveError(
    "invalid-address",
    `${quoteForError(text)} is not a valid name. Use 3 to 32 letters (a to z) or digits, with single hyphens between them, such as mary-ann.`,
  );
}

/**
 * Validates a conversation address, and returns it unchanged.
 *
 * @throws {@link ConclaveError} `invalid-address`
 */
export function parseAddress(value: unknown, own: AgentAddress): Address {
  if (!isAgentAddress(value) && !(typeof value === "string" && isGroup(value))) {
    const advice = "Use `agent:NAME` or `group:NAME,NAME`, or call `addressWith` for users";
    throw new ConclaveError("invalid-address", `${quoteForError(value)} is not a conversation address. ${advice}`);
  }
  checkMemberCount(membersOf(value, own).length);
  const seen = new Set<string>();
  for (const name of agentNamesIn(value)) {
    if (!isAgentName(name))
      throw new ConclaveError("invalid-address", `${quoteForError(name)} is not a valid agent name`);
    if (seen.has(name)) throw new ConclaveError("invalid-address", `the group lists ${name} twice`);
    seen.add(name);
  }
  return value;
}
