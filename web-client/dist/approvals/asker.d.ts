import type { Endpoint } from "../endpoint.js";
import type { AgentAddress } from "../types.js";
import { Follower } from "./follower.js";
import type { StoredApproval } from "./inquiry.js";
import type { LedgerEntry } from "./ledger.js";
export declare class Asker {
  #private;
  private constructor();
  static of(endpoint: Endpoint): Asker;
  /** Returns the approval's follower. A pass is then running or about to begin. */
  follow(entry: LedgerEntry, stored: StoredApproval): Follower;
  /** Makes the approvals of a device's user look for new devices. Only the Registry's answer adds one. */
  knock(device: AgentAddress): Promise<void>;
}
