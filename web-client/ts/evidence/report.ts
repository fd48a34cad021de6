/**
 * The public option and result types of `checkExport`, and the rule that derives the verdict from the findings. The
 * verification page and the command-line tools share that rule, so that they give a file the same verdict.
 */
import type { ExportVerification, VerifyOptions } from "./verify.js";
import { invalidOptionsError } from "../rules/errors.js";
import type { Ed25519Jwk } from "../rules/types.js";
import { isBlob } from "../rules/util/type_guards.js";
import { createOptionCheck } from "../rules/util/options.js";
import { findingConcerns } from "./concern_ranking.js";
import type { SuppliedFile } from "./attachment_matching.js";
import type { Finding } from "./finding_types.js";
import { type Severity, severityOf } from "./severity.js";
import type { Explanation } from "./explain_export.js";

/**
 * Options for `checkExport`. Only `key` and `files` affect the report, so the verification page and the command-line
 * tools agree on every file.
 */
export interface CheckOptions extends Omit<VerifyOptions, "excerpt"> {
  /**
   * The Registry's key, obtained from a source that you trust: a JWK, its JSON text, its thumbprint URI or its
   * fingerprint. If omitted, the key in the file is used, and the best possible verdict is `key-unchecked`. A file
   * without a header requires the full key.
   */
  readonly key?: Ed25519Jwk | string | undefined;
  /**
   * Files to compare with the posts' attachments. An attachment that is not among them receives a note, and a supplied
   * file that matches no attachment results in the verdict `wrong-file`.
   */
  readonly files?: readonly SuppliedFile[] | undefined;
}

const checkNames = /* @__PURE__ */ createOptionCheck<CheckOptions>({
  key: true,
  files: true,
  signal: true,
  onProgress: true,
  wasm: true,
});

/**
 * Validates the options of `checkExport`.
 *
 * @throws {@link client!ConclaveError ConclaveError} `invalid-options` for an unknown option, or if `files` is not an
 *   array of blobs.
 */
export function checkReportOptions(options: CheckOptions): void {
  checkNames(options);
  const { files = [] } = options;
  if (!Array.isArray(files) || !files.every(isBlob)) throw invalidOptionsError("`files` must be an array of blobs");
}

/** The result of {@link checkExport}. */
export interface Report extends Explanation {
  /**
   * The overall result, and the colour in which to show it. It describes the file as a whole. Notes on individual
   * messages do not affect it, so also check each message's `marks`.
   *
   * - `verified` (green): the file is genuine, and every member has confirmed that it is complete.
   * - `open-ended` (grey): the file is genuine, but not every member has confirmed where it ends.
   * - `has-warnings` (yellow): the signatures are valid, but at least one finding has a warning.
   * - `key-unchecked` (yellow): the file is valid under the key that it contains. Anyone can create such a file,
   *   with any names.
   * - `wrong-file` (red): the file is valid, but one of the supplied `files` is not among its attachments.
   * - `failed` (red): the file is invalid, or could not be checked.
   */
  readonly verdict: "verified" | "open-ended" | "has-warnings" | "key-unchecked" | "wrong-file" | "failed";
  /** Whether the check failed only because neither the file nor the caller supplied the Registry's full key. */
  readonly needsKey: boolean;
  /** The fingerprint of the Registry key in the file's header or, if there is none, of the supplied key. */
  readonly fingerprint: string | undefined;
  /**
   * The result of `verify`, or `undefined` if the check failed before verification, for example because the key is
   * missing or does not match.
   */
  readonly result: ExportVerification | undefined;
}

const VERDICTS: Readonly<Record<Severity, Report["verdict"]>> = {
  note: "verified",
  "open-end": "open-ended",
  warning: "has-warnings",
};

/** Returns the verdict on a valid file. */
export function computeVerdict(findings: readonly Finding[]): Report["verdict"] {
  const concerns = findings.flatMap(findingConcerns);
  if (concerns.includes("wrong-file")) return "wrong-file";
  return concerns.includes("unchecked-server") ? "key-unchecked" : VERDICTS[severityOf(concerns)];
}
