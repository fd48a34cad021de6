/**
 * Asks a person before a program acts, and gives a signed receipt of the decision.
 *
 * An agent calls {@link requestApproval}, and a person's page shows {@link approvals}. Both take an `Endpoint` of `@conclave/client`.
 *
 * @module approvals
 */
export {
  type AddresseeState,
  type Approval,
  type ApprovalDecision,
  type ApprovalFile,
  type ApprovalOptions,
  type ApprovalOutcome,
  type ApprovalResult,
  type Approvals,
  approvals,
  type ApprovalsOptions,
  type ApprovalsState,
  type ApprovalStatus,
  type ApprovalTerms,
  type ApproveOptions,
  type AskedApproval,
  findApproval,
  listApprovals,
  type ListApprovalsOptions,
  type RejectOptions,
  requestApproval,
  startApprovals,
  submitApproval,
  type Verdict,
  type VerifiedApproval,
  verifyApproval,
  type WaitReason,
  withdrawApproval,
  type WithdrawOptions,
} from "@conclave/client/app";
