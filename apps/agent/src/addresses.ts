/** Lets people and models leave out the prefix of an address. The client checks the rest. */
import type { Address, AgentAddress, UserAddress } from "@conclave/client";

/** `bob` becomes `agent:bob`. */
export const toAgent = (text: string): AgentAddress => (text.includes(":") ? (text as AgentAddress) : `agent:${text}`);

/** Like {@link toAgent}, for a text that may also be `user:ID`. */
export const toParty: (text: string) => AgentAddress | UserAddress = toAgent;

export const isUser = (party: string): party is UserAddress => party.startsWith("user:");

/** Like {@link toAgent}, and `bob,carol` becomes `group:bob,carol`. */
export const toAddress = (text: string): Address =>
  text.includes(",") && !text.includes(":") ? `group:${text}` : toAgent(text);
