/**
 * Checks the receipt of an approval: in a browser or in Node, without a deployment, a store or a network.
 * {@link verifyApproval} gives a program the facts. {@link checkFile} explains a receipt or an exported history to people.
 *
 * @module approvals/verify
 */
export {
  checkFile,
  EXIT_BY_FILE_VERDICT as EXIT_BY_VERDICT,
  exitStatusOfFile as exitStatusOf,
  type ExpectedApproval,
  isReceipt,
  type Quotation,
  type ReceiptFinding,
  type ReceiptReport,
  type ReceiptWarning,
  fileReportText as reportText,
  type VerifiedApproval,
  type VerifiedDecision,
  verifyApproval,
  type VerifyApprovalOptions,
} from "@conclave/client/verify";
