/**
 * Checks an exported history or the receipt of an approval: in a browser or in Node, without a deployment, a store or a network.
 * {@link verify} and {@link verifyApproval} give a program the facts. {@link checkFile} explains them to people.
 *
 * @module verify
 */
export {
  checkFile,
  EXIT_BY_VERDICT as EXIT_BY_FILE_VERDICT,
  exitStatusOf as exitStatusOfFile,
  isReceipt,
  reportText as fileReportText,
} from "./app/receipt/check.js";
export { type ExpectedApproval, verifyApproval, type VerifyApprovalOptions } from "./app/receipt/verify_approval.js";
export type { ReceiptWarning, VerifiedApproval, VerifiedDecision } from "./app/receipt/approval.js";
export type { ReceiptFinding } from "./app/receipt/findings.js";
export type { Quotation, ReceiptReport } from "./app/receipt/report.js";
export { checkExport, EXIT_BY_VERDICT, exitStatusOf } from "./app/report/check.js";
export type { ReportedFile, SuppliedFile } from "./app/report/files.js";
export type { Finding } from "./app/report/findings.js";
export type { Mark, ReportedMessage } from "./app/report/messages.js";
export type { CheckOptions, Report } from "./app/report/report.js";
export { reportText } from "./app/report/text.js";
export type { Explanation } from "./app/report/wording.js";
export { valueElement } from "./app/value_view/value_element.js";
export type {
  ActionSignatureStatement,
  DurabilityVoteStatement,
  PostProof,
  SignedStatement,
} from "./endpoint/history/proof.js";
export {
  type Completeness,
  type ExportFile,
  type ExportProblem,
  type ExportVerification,
  type FailedExport,
  type VerifiedExport,
  verify,
  type VerifyOptions,
  type VerifyProgress,
} from "./endpoint/verify.js";
export { markedJson, markHidden } from "./rules/content/hidden.js";
export type { ApprovalOutcome, Edit, NamedFile, Party, Verdict } from "./rules/content/statement.js";
export { type ShownPart, timeText } from "./rules/content/text.js";
export { ConclaveError } from "./rules/errors.js";
export type { AnchorEntry, GeneralJws, Member } from "./rules/evidence/certified.js";
export { fingerprintOf, isKeyText } from "./rules/evidence/fingerprint.js";
export type { SignerEntry } from "./rules/types.js";
