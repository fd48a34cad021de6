/** Lets people and models omit the prefix of an address, such as `agent:`. The client validates the result. */
import type { Address, AgentAddress, UserAddress } from "@conclave/client";

/** Adds the `agent:` prefix unless the text already has a prefix, so `bob` becomes `agent:bob`. */
export const toAgentAddress = (text: string): AgentAddress =>
  text.includes(":") ? (text as AgentAddress) : `agent:${text}`;

export const isUser = (text: string): text is UserAddress => text.startsWith("user:");

/**
 * Like {@link toAgentAddress}, but also turns a list of names into a group address: `bob,carol` becomes
 * `group:bob,carol`.
 */
export const toAddress = (text: string): Address =>
  text.includes(",") && !text.includes(":") ? `group:${text}` : toAgentAddress(text);
