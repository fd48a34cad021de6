/**
 * What apps build on an `Endpoint`:
 *
 * - Conversations: {@link conversation} shows one to a person, {@link conversations} lists them, and {@link addressWith} finds one.
 * - Agents: {@link serve} answers messages, and {@link judgePost} tells what a post is.
 * - Approvals: an agent calls {@link requestApproval}, and a person's page shows {@link approvals}.
 * - Users: {@link listDevices} and {@link retireDevice} manage the agents of a person, one for each browser.
 *
 * @module app
 */
export { ConclaveError } from "./rules/errors.js";
export { verifyApproval } from "./app/receipt/verify_approval.js";
export type { VerifiedApproval } from "./app/receipt/approval.js";
export type { Live } from "./app/live/live.js";
export type { Approval, ApproveOptions, RejectOptions } from "./app/approvals/approval.js";
export { approvals, type ApprovalsOptions } from "./app/approvals/approvals.js";
export type { Approvals, ApprovalsState } from "./app/approvals/list.js";
export {
  findApproval,
  listApprovals,
  requestApproval,
  submitApproval,
  withdrawApproval,
} from "./app/approvals/request.js";
export type { WithdrawOptions } from "./app/approvals/owned_requests.js";
export type { ListApprovalsOptions } from "./app/approvals/filter.js";
export type {
  ApprovalFile,
  ApprovalDecision,
  ApprovalResult,
  ApprovalTerms,
  AskedApproval,
} from "./app/approvals/result.js";
export type { ApprovalOptions } from "./app/approvals/terms.js";
export type { AddresseeState } from "./rules/approvals/addressee.js";
export type { WaitReason } from "./rules/delivery/wait.js";
export type { ApprovalStatus } from "./rules/approvals/received.js";
export type { ApprovalOutcome, Verdict } from "./rules/content/statement.js";
export { type JsonDifference, jsonDifferences } from "./rules/content/exact_json.js";
export type { Reply } from "./app/serve/reply.js";
export { serve } from "./app/serve/serve.js";
export type * from "./app/serve/types.js";
export { addressWith } from "./app/conversations/address_with.js";
export { conversation, conversations } from "./app/conversations/conversations.js";
export type * from "./app/conversations/types.js";
export { valueElement } from "./app/value_view/value_element.js";
export type { MarkWords } from "./app/value_view/value_view.js";
export { startApprovals } from "./app/approvals/parts.js";
export {
  acceptDevice,
  type CancelOptions,
  deviceOf,
  judgePost,
  listDevices,
  type LookupOptions,
  recipientsOf,
  userOf,
  watchDevices,
} from "./app/users/devices.js";
export { retireDevice } from "./app/retirement/retire_device.js";
export type * from "./rules/conversations/types.js";
export type { Party } from "./rules/content/statement.js";
export type { Device } from "./rules/users/device_list.js";
export type { DeviceCheck, JudgedPost, Judgement, PostKind } from "./rules/users/judgement.js";
export type { Disguise } from "./rules/content/disguised_text.js";
