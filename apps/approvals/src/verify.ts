/**
 * Checks the receipt of an approval: in a browser or in Node, without a deployment, a store or a network.
 * {@link verifyApproval} gives a program the facts. {@link checkFile} explains a receipt or an exported history to people.
 *
 * @module approvals/verify
 */
export type { ReceiptWarning, VerifiedApproval, VerifiedDecision } from "./receipt/approval.js";
export { checkFile, EXIT_BY_VERDICT, exitStatusOf, isReceipt, reportText } from "./receipt/check.js";
export type { ReceiptFinding } from "./receipt/findings.js";
export type { Quotation, ReceiptReport } from "./receipt/report.js";
export { type ExpectedApproval, verifyApproval, type VerifyApprovalOptions } from "./receipt/verify_approval.js";
