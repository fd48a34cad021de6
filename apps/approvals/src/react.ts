/**
 * The approval card and its hook, for React 18 and later. Use them inside the `ConclaveProvider` of `@conclave/client/react`.
 *
 * @module approvals/react
 */
"use client";

export type { ApprovalFile } from "./asking/result.js";
export { ApprovalCard, type ApprovalCardProps } from "./card/approval_card.js";
export { useApprovals } from "./card/use_approvals.js";
export type { CardWords } from "./card/words.js";
export type { Approval } from "./deciding/approval.js";
export type { ApprovalsState } from "./deciding/list.js";
