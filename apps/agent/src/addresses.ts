/** Lets people and models leave out the prefix of an address. The client checks the rest. */
import type { Address, AgentAddress, UserAddress } from "@conclave/client";

/** `bob` becomes `agent:bob`. */
export const toAgent = (text: string): AgentAddress => (text.includes(":") ? (text as AgentAddress) : `agent:${text}`);

export const isUser = (text: string): text is UserAddress => text.startsWith("user:");

/** Like {@link toAgent}, and `bob,carol` becomes `group:bob,carol`. */
export const toAddress = (text: string): Address =>
  text.includes(",") && !text.includes(":") ? `group:${text}` : toAgent(text);
