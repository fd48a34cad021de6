import type { Member } from "./certified.js";
/** Whether a text can be a user id. */
export declare function isUserId(text: unknown): text is string;
/** The user id in a `user:` address, or `undefined` for any other value. */
export declare function userIdOf(address: unknown): string | undefined;
/** The key of the note that has a device's user, once `@conclave/client/users` has looked it up. */
export declare const userKey: (agent: string) => string;
/** The `principalId` in the cards of a user's devices. */
export declare function principalOf(userId: string): Promise<string>;
/**
 * Whether a verified card is that of a device: its name is made from its own AgentId. In any other card `principalId` means
 * nothing, because release 0.2.0 signed whatever a caller sent.
 */
export declare function isDevice({ agent, agentId }: Pick<Member, "agent" | "agentId">): boolean;
/** Whether a verified card is that of a device of this user. */
export declare function isDeviceOf(member: Member, userId: string): Promise<boolean>;
