/**
 * The approval card and its hook, for React 18 and later. Use them inside the `ConclaveProvider` of `@conclave/client/react`.
 *
 * @module approvals/react
 */
"use client";

export {
  type Approval,
  ApprovalCard,
  type ApprovalCardProps,
  type ApprovalFile,
  type ApprovalsState,
  type CardWords,
  useApprovals,
} from "@conclave/client/react";
