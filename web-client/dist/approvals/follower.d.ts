import type { Endpoint } from "../endpoint.js";
import type { AgentAddress, Content } from "../types.js";
import { type StoredApproval } from "./inquiry.js";
import type { LedgerEntry } from "./ledger.js";
export declare class Follower {
  #private;
  readonly entry: LedgerEntry;
  constructor(endpoint: Endpoint, entry: LedgerEntry, stored: StoredApproval);
  get stored(): StoredApproval;
  /** Whether nothing is left to do. */
  get isOver(): boolean;
  /** Whether the endpoint has closed before that. */
  get isStopped(): boolean;
  /** Makes passes until nothing is left to do, or until `closed` aborts. Never rejects. */
  run(closed: AbortSignal): Promise<void>;
  /** Starts a pass, now or after the one that is running. */
  wake(): void;
  /** A device of the user has said hello. */
  knock(device: AgentAddress): void;
  /**
   * Waits for the end of the next pass. Resolves with what is stored if the approval has ended, and its outcome was posted.
   *
   * @throws what that pass met, if a retry would not help.
   */
  passed(): Promise<StoredApproval | undefined>;
  /** Waits through as many passes as the approval takes. */
  ended(): Promise<StoredApproval>;
  /** The milliseconds until the next pass is needed, if no post arrives. */
  dueInMs(lookMsMax: number): number;
  /** Records one post after the outcome, for each device that has the request. Returns why some did not get it. */
  reply(content: string | Content, signal: AbortSignal): Promise<unknown[]>;
}
