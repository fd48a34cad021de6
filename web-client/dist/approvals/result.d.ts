/** What an asker gets at the end of an approval. */
import type { ApprovalOutcome } from "../content/read.js";
import type { Endpoint } from "../endpoint.js";
import type { AgentAddress, JsonValue, UserAddress } from "../types.js";
import type { StoredApproval } from "./inquiry.js";
import type { LedgerEntry } from "./ledger.js";
/** How a request for approval has ended. Every call with its key gets the same. */
export interface ApprovalResult {
  /** Who was asked. */
  readonly to: AgentAddress | UserAddress;
  readonly key: string;
  readonly text: string;
  readonly input: JsonValue | undefined;
  readonly outcome: ApprovalOutcome;
  /** Who has decided: the same as `to`. `undefined` if the request has expired. */
  readonly by: AgentAddress | UserAddress | undefined;
  /** The device, or the program, that has signed the decision. */
  readonly device: AgentAddress | undefined;
  /** Why the request was rejected, in the other side's words. Show it with `markHidden`. */
  readonly reason: string | undefined;
  /**
   * Returns the file that `verifyApproval` checks. It waits up to 10 seconds for the device to sign the outcome. Without that, the
   * receipt has only the request and the decision.
   *
   * @throws {@link client!HistoryError HistoryError} `not-found` if the request has expired.
   */
  receipt(): Promise<Blob>;
}
/** Returns `undefined` while the request is open. */
export declare function resultOf(
  endpoint: Endpoint,
  entry: LedgerEntry,
  stored: StoredApproval,
): ApprovalResult | undefined;
/** The ids of the users behind the local agent and another. */
export declare function usersOf(endpoint: Endpoint, agent: AgentAddress): Promise<string[]>;
