import type { Connection } from "../transport/connection.js";
import type { AgentAddress, UserAddress } from "../types.js";
import type { Listed } from "./device_list.js";
/** What the Registry says about a user. */
export interface Answer {
  /** `undefined` if the user has no device, or the agent is none. */
  readonly userId: string | undefined;
  readonly devices: readonly Listed[];
}
/** Whether an address has the form of a device's. Only its card shows that it is one. */
export declare const looksLikeDevice: (agent: string) => boolean;
/**
 * Asks for the devices of a user, or of the user of an agent.
 *
 * @throws {@link UserError}
 */
export declare function lookUpUser(
  connection: Connection,
  by: UserAddress | AgentAddress,
  signal: AbortSignal,
): Promise<Answer>;
/** @throws {@link UserError}, or the signal's reason. */
export declare function retire(
  connection: Connection,
  agent: AgentAddress,
  signal: AbortSignal | undefined,
): Promise<void>;
