/**
 * Checks an exported history: in a browser or in Node, without a deployment, a store or a network.
 * {@link verify} gives a program the facts. {@link checkExport} explains them to people.
 *
 * @module verify
 */
export { checkExport, EXIT_BY_VERDICT } from "./app/evidence/check.js";
export type { ReportedFile, SuppliedFile } from "./app/evidence/files.js";
export type { Finding } from "./app/evidence/findings.js";
export type { Mark, ReportedMessage } from "./app/evidence/messages.js";
export type { CheckOptions, Report } from "./app/evidence/report.js";
export { reportText } from "./app/evidence/text.js";
export type { Explanation } from "./app/evidence/wording.js";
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
export { type ShownPart, timeText } from "./rules/content/text.js";
export { ConclaveError } from "./rules/errors.js";
export type { AnchorEntry, GeneralJws, Member } from "./rules/evidence/certified.js";
export { fingerprintOf, isKeyText } from "./rules/evidence/fingerprint.js";
export type { SignerState } from "./rules/evidence/signer_states.js";
export type { SignerEntry } from "./rules/types.js";
