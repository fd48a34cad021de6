import type { Connection } from "../transport/connection.js";
import type { AgentAddress } from "../types.js";
/** Returns the unverified id of a device's user; an empty text for any other agent. */
export declare function askForUserId(
  connection: Connection,
  agent: string,
  signal: AbortSignal | undefined,
): Promise<string>;
export interface AgentPage {
  readonly agents: readonly AgentAddress[];
  /** Where the next page begins; `undefined` on the last page. */
  readonly next: string | undefined;
}
/** `after` is empty for the first page. */
export declare function listAgents(
  connection: Connection,
  after: string,
  signal: AbortSignal | undefined,
): Promise<AgentPage>;
