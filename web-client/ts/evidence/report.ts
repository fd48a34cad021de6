/**
 * The page and the commands must give one file the same verdict. So the rule that derives it from the findings is here, with the public
 * option and result types of `checkExport`.
 */
import type { ExportVerification, VerifyOptions } from "./verify.js";
import { invalidOptions } from "../rules/errors.js";
import type { Ed25519Jwk } from "../rules/types.js";
import { isBlob } from "../rules/util/kinds.js";
import { optionCheck } from "../rules/util/options.js";
import { doubtsOf } from "./doubts.js";
import type { SuppliedFile } from "./files.js";
import type { Finding } from "./finding.js";
import { type Severity, severityOf } from "./severity.js";
import type { Explanation } from "./wording.js";

/** How to check a file. Only `key` and `files` can change the report, so the page and the commands agree on every file. */
export interface CheckOptions extends Omit<VerifyOptions, "excerpt"> {
  /**
   * The Registry's key, from a source that you trust: a JWK, its JSON text, its thumbprint URI or its fingerprint. Without it,
   * the key in the file is used, and the best verdict is `intact`. A file without a header needs the whole key.
   */
  readonly key?: Ed25519Jwk | string | undefined;
  /** Files to compare with those that the posts name. A named file that is not among them gets a note, and the reverse gives `wrong-file`. */
  readonly files?: readonly SuppliedFile[] | undefined;
}

const checkNames = /* @__PURE__ */ optionCheck<CheckOptions>({
  key: true,
  files: true,
  signal: true,
  onProgress: true,
  wasm: true,
});

/** @throws {@link client!ConclaveError ConclaveError} `invalid-options` for an unknown option, or for `files` that are no blobs. */
export function checkReportOptions(options: CheckOptions): void {
  checkNames(options);
  const { files = [] } = options;
  if (!Array.isArray(files) || !files.every(isBlob)) throw invalidOptions("`files` is not an array of blobs");
}

/** The result of {@link checkExport}. */
export interface Report extends Explanation {
  /**
   * The colour describes the file. Notes on single messages do not change it, so also check each message's `marks`.
   *
   * - `verified` (green): the file is genuine, and every member has confirmed that it is complete.
   * - `open-ended` (grey): the file is genuine, but not every member has confirmed its end.
   * - `partial` (yellow): the signatures are valid, but at least one finding warns.
   * - `intact` (yellow): the file is valid under its own key. Anybody can make such a file, with any names.
   * - `wrong-file` (red): the file is valid, but one of the supplied `files` is not among those that it names.
   * - `failed` (red): the file is not valid, or could not be checked.
   */
  readonly verdict: "verified" | "open-ended" | "partial" | "intact" | "wrong-file" | "failed";
  /** Whether the check failed only because neither the file nor the caller supplied a whole key. */
  readonly needsKey: boolean;
  /** The fingerprint of the key that the file names, or else of the given key. */
  readonly fingerprint: string | undefined;
  /** The result of `verify`; `undefined` if there was no key to run it with. */
  readonly result: ExportVerification | undefined;
}

const VERDICTS: Readonly<Record<Severity, Report["verdict"]>> = {
  note: "verified",
  "open-end": "open-ended",
  warning: "partial",
};

/** Returns the verdict on a valid file. */
export function verdictOf(findings: readonly Finding[]): Report["verdict"] {
  const doubts = findings.flatMap(doubtsOf);
  if (doubts.includes("wrong-file")) return "wrong-file";
  return doubts.includes("unchecked-server") ? "intact" : VERDICTS[severityOf(doubts)];
}
