/**
 * Verifies an exported history, in a browser or in Node, with no need for a deployment, a store or a network.
 * {@link verify} returns the results for a program to use, {@link checkExport} explains them to people, and
 * {@link renderReport} shows that explanation on a page.
 *
 * @module verify
 */
export { checkExport, EXIT_BY_VERDICT } from "./evidence/check_export.js";
export { unpackArchive } from "./evidence/unpack_archive.js";
export { renderReport } from "./evidence/render/render_report.js";
export { renderComparison } from "./evidence/render/render_comparison.js";
export type { AppStatement, RenderOptions } from "./evidence/render/options.js";
export type { ReportedFile, SuppliedFile } from "./evidence/attachment_matching.js";
export type { PostCoverage } from "./evidence/checkpoint_coverage.js";
export type { Concern, Finding } from "./evidence/finding_types.js";
export type { Mark, ReportedMessage } from "./evidence/report_messages.js";
export { formatNames } from "./evidence/member_names.js";
export { fileWarnings, type Objection } from "./evidence/reliance.js";
export type { CheckOptions, Report } from "./evidence/report.js";
export { type Severity, severityOf } from "./evidence/severity.js";
export { formatReport } from "./evidence/report_text.js";
export type { Explanation } from "./evidence/explain_export.js";
export type {
  ActionSignatureStatement,
  DurabilityVoteStatement,
  PostProof,
  SignedStatement,
} from "./endpoint/history/proof.js";
export {
  type CompletenessStatement,
  type ExportFile,
  type ExportProblem,
  type ExportVerification,
  type FailedExport,
  type VerifiedExport,
  verify,
  type VerifyOptions,
  type VerifyProgress,
} from "./evidence/verify.js";
export { runVerifyCommand, type VerifyCommand } from "./evidence/verify_command.js";
export { decodeText } from "./hosts/text_decoding.js";
export { splitIntoBlocks } from "./rules/content/text_blocks.js";
export { markHidden } from "./rules/content/hidden_text.js";
export { type DisplayPart, formatTime } from "./rules/content/text.js";
export { ConclaveError } from "./rules/errors.js";
export type { AnchorEntry, GeneralJws, Member } from "./rules/evidence/history_lines.js";
export { fingerprintOf } from "./rules/evidence/fingerprint.js";
export type { SignerState } from "./rules/evidence/signer_states.js";
export type { SignerEntry } from "./rules/types.js";
