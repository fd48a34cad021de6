/**
 * Helpers for addresses, which are strings whose prefix tells whether they refer to a user, an agent or a group. No
 * other code should need to parse an address.
 */
import type { Address, AgentAddress, UserAddress } from "./types.js";
import { ConclaveError } from "./errors.js";
import { isWellFormed } from "./util/unicode.js";

/** The maximum length of a user id, in UTF-8 bytes. */
const USER_ID_BYTES_MAX = 256;

/** Returns whether a value is a valid user id: a well-formed string of 1 to 256 UTF-8 bytes. */
export function isUserId(text: unknown): text is string {
  if (typeof text !== "string" || !isWellFormed(text)) return false;
  return text !== "" && new TextEncoder().encode(text).length <= USER_ID_BYTES_MAX;
}

/** Returns whether a value is an agent name that the Registry would accept. */
export const isAgentName = (name: unknown): boolean =>
  typeof name === "string" && /^(?=.{3,32}$)[a-z0-9]+(?:-[a-z0-9]+)*$/.test(name);

/**
 * Returns whether a value has the form `agent:NAME`. This is a loose check: the wasm module enforces the exact naming
 * rules.
 */
export const isAgent = (address: unknown): address is AgentAddress =>
  typeof address === "string" && /^agent:[a-z0-9-]+$/.test(address);

/**
 * Returns whether an address has the form of a device address. Only the agent card (the Registry's signed statement
 * about the agent) proves that it really is a device.
 */
export const looksLikeDevice = (agent: string): boolean => /^agent:u-[a-z2-7]{26}$/.test(agent);

/**
 * Returns whether an address refers to a user rather than an agent or a group. Only the prefix is checked, so use
 * `parseUserId` to validate the id too.
 */
export const isUser = (address: string): address is UserAddress => address.startsWith("user:");

/** Returns the id part of a user address. */
export const toUserId = (user: UserAddress): string => user.slice("user:".length);

/** Returns the user id in a valid `user:` address, or `undefined` for any other value. */
export function parseUserId(address: unknown): string | undefined {
  const userId = typeof address === "string" && isUser(address) ? toUserId(address) : "";
  return isUserId(userId) ? userId : undefined;
}

/** Returns the agent names listed in a conversation's address. */
export const agentNamesIn = (address: string): string[] => address.slice(address.indexOf(":") + 1).split(",");

/**
 * Normalises a conversation's address to the form that an endpoint reports: the other member's address if there are two
 * members, and otherwise a `group:` address with all members in sorted order.
 */
export function canonicalAddress(rawAddress: Address, own: AgentAddress): Address {
  const names = [...new Set([own, rawAddress].flatMap(agentNamesIn))];
  return names.length === 2 ? `agent:${names[1]}` : `group:${names.sort().join()}`;
}

/** Returns the party that an endpoint acts for: its user, or its own agent address if it has no user. */
export const endpointParty = (endpoint: { readonly user: UserAddress | undefined; readonly address: AgentAddress }) =>
  endpoint.user ?? endpoint.address;

/**
 * Validates an agent address at run time, for callers without type checking.
 *
 * @throws `invalid-address` if the value does not have the form `agent:NAME`.
 */
export function checkAgentAddress(agent: AgentAddress): void {
  if (!isAgent(agent)) throw new ConclaveError("invalid-address", "an agent's address must be `agent:NAME`");
}

/**
 * Validates a conversation address at run time, for callers without type checking.
 *
 * @throws `invalid-address` unless the value is a string that starts with `agent:` or `group:`.
 */
export function checkAddress(address: Address): void {
  if (typeof address !== "string" || !/^(?:agent|group):/.test(address))
    throw new ConclaveError("invalid-address", "a conversation's address must be `agent:NAME` or `group:NAME,NAME`");
}
