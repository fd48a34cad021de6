/** Lets people and models omit the prefix of an address, such as `agent:`. The client validates the result. */
import type { Address, AgentAddress, UserAddress } from "@conclave/client";

export const isUser = (text: string): text is UserAddress => text.startsWith("user:");

/** Splits a list of names that are separated by commas or spaces, which a name cannot contain. */
export const splitNames = (text: string): string[] => text.match(/[^\s,]+/g) ?? [];

/** Adds the `agent:` prefix unless the text already has a prefix, so `bob` becomes `agent:bob`. */
export function toAgentAddress(text: string): AgentAddress {
  // A user id is never trimmed, because it can contain any character.
  const address = isUser(text) ? (text as string) : text.trim();
  return address.includes(":") ? (address as AgentAddress) : `agent:${address}`;
}

/**
 * Like {@link toAgentAddress}, but also turns a list of names into a group address: `bob, carol` becomes
 * `group:bob,carol`.
 */
export function toAddress(text: string): Address {
  const names = /^\s*(?:group:)?([^:]*,[^:]*)$/.exec(text)?.[1];
  return names === undefined ? toAgentAddress(text) : `group:${splitNames(names).join(",")}`;
}
