import { type ReceiptReport } from "./receipt/report.js";
import { type SuppliedFile } from "./report/files.js";
import { type Explanation } from "./report/wording.js";
import type { Ed25519Jwk } from "./types.js";
import { type ExportVerification, type VerifyOptions } from "./verify.js";
export { markedJson, markHidden } from "./content/hidden.js";
export { type ShownPart, timeText } from "./content/text.js";
export { ConclaveError, VerifyError } from "./errors.js";
export type { Quotation, ReceiptReport } from "./receipt/report.js";
export type { ReportedFile, SuppliedFile } from "./report/files.js";
export type { Finding } from "./report/findings.js";
export { fingerprintOf, isKeyText } from "./report/key.js";
export type { Mark, ReportedMessage } from "./report/messages.js";
export { namesText } from "./report/names.js";
export type { Explanation } from "./report/wording.js";
/** How to check a file. Only `key` and `files` can change the report, so the page and the commands agree on every file. */
export interface CheckOptions extends Omit<VerifyOptions, "excerpt"> {
  /**
   * The Registry's key, from a source that you trust: a JWK, its JSON text, its thumbprint URI or its fingerprint. Without it,
   * the key in the file is used, and the best verdict is `intact`. A file without a header needs the whole key.
   */
  readonly key?: Ed25519Jwk | string | undefined;
  /** Files to compare with those that the posts name. The report warns of a named file that is not among them, and of the reverse. */
  readonly files?: readonly SuppliedFile[] | undefined;
}
/** The result of {@link checkExport}. */
export interface Report extends Explanation {
  /**
   * - `verified`: the file fully supports every finding. Only this is shown in green.
   * - `partial`: the signatures are valid, but at least one finding warns.
   * - `intact`: the file is valid under its own key. Anybody can make such a file, with any names.
   * - `failed`: the file is not valid, or could not be checked.
   */
  readonly verdict: "verified" | "partial" | "intact" | "failed";
  /** Whether the check failed only because neither the file nor the caller supplied a whole key. */
  readonly needsKey: boolean;
  /** The fingerprint of the key that the file names, or else of the given key. */
  readonly fingerprint: string | undefined;
  /** The result of `verify`; `undefined` if there was no key to run it with. */
  readonly result: ExportVerification | undefined;
}
/** The exit status of a command for each verdict. */
export declare const EXIT_BY_VERDICT: Readonly<Record<Report["verdict"], number>>;
/**
 * Verifies a file, and says what it proves and what it does not. Unlike `verify`, it takes excerpts, and first undoes harmless damage
 * such as changed line ends.
 *
 * @example
 * ```js
 * const report = await checkExport(await fs.openAsBlob("history.jsonl"), { key: fingerprint });
 * console.log(reportText(report));
 * ```
 *
 * @throws {@link VerifyError} if `key` is malformed, and the errors of `verify`. An invalid file does not throw.
 */
export declare function checkExport(file: Blob, options?: CheckOptions): Promise<Report>;
/** Whether a file begins like the receipt of an approval. Nothing is verified. */
export declare function isReceipt(file: Blob): Promise<boolean>;
/**
 * Like {@link checkExport}, but also takes the receipt of an approval. Use it to show a person whatever file they bring. A program
 * that acts on a receipt uses `verifyApproval`.
 *
 * @throws the errors of {@link checkExport}.
 */
export declare function checkFile(file: Blob, options?: CheckOptions): Promise<Report | ReceiptReport>;
/** Formats a report for a terminal. Of an export's posts, it has only the first ten with a mark. Hidden characters are marked. */
export declare function reportText(report: Report | ReceiptReport): string;
