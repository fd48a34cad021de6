import { type ApprovalOptions } from "../approvals/request.js";
import { type ApprovalResult } from "../approvals/result.js";
import type { Endpoint } from "../endpoint.js";
import type { AgentAddress, Message, UserAddress } from "../types.js";
import { type Reply } from "./responder.js";
export interface ApprovalHandlers {
  onApproval(result: ApprovalResult): Reply | Promise<Reply>;
  onError(error: unknown): void;
}
export declare class ObjectApprovals {
  #private;
  private constructor();
  /** Follows the approvals that earlier openings have left. */
  static resume(endpoint: Endpoint, handlers: ApprovalHandlers): Promise<ObjectApprovals>;
  /** Resolves when the request is stored, and recorded for the devices that can be found now. */
  request(to: AgentAddress | UserAddress, options: ApprovalOptions): Promise<void>;
  /** Takes a hello or a decision, which are not for `onMessage`. Returns `false` for any other message. */
  take({ author, content }: Message, asksForApprovals: boolean): Promise<boolean>;
  /** Hands the results that are due to the app, one at a time. */
  handleAll(): Promise<void>;
  /** Resolves when an approval has ended since the last `handleAll` began. */
  arrival(): Promise<void>;
  /** When the next opening is needed if no post arrives, in milliseconds since the epoch. */
  get dueAt(): number;
}
