/**
 * Asks a person before a program acts, and gives a signed receipt of the decision.
 *
 * An agent calls {@link requestApproval}, and a person's page shows {@link approvals}. Both take an `Endpoint` of `@conclave/client`.
 *
 * @module approvals
 */
export type { ListApprovalsOptions } from "./asking/filter.js";
export type { WithdrawOptions } from "./asking/owned_requests.js";
export { findApproval, listApprovals, requestApproval, submitApproval, withdrawApproval } from "./asking/request.js";
export type { ApprovalDecision, ApprovalFile, ApprovalResult, ApprovalTerms, AskedApproval } from "./asking/result.js";
export type { AddresseeState } from "./asking/rules/addressee.js";
export type { ApprovalOptions } from "./asking/terms.js";
export type { Approval, ApproveOptions, RejectOptions } from "./deciding/approval.js";
export { approvals, type ApprovalsOptions } from "./deciding/approvals.js";
export type { Approvals, ApprovalsState } from "./deciding/list.js";
export type { ApprovalStatus } from "./deciding/rules/received.js";
export type { WaitReason } from "./delivery/rules/wait.js";
export { startApprovals } from "./parts.js";
export type { VerifiedApproval } from "./receipt/approval.js";
export { verifyApproval } from "./receipt/verify_approval.js";
export type { ApprovalOutcome, Verdict } from "@conclave/client/app";
