/**
 * The page and the commands must give one file the same verdict. So the rule that derives it from the findings is here, with the public
 * option and result types of `checkExport`.
 */
import type { ExportVerification, VerifyOptions } from "./verify.js";
import { invalidOptions } from "../rules/errors.js";
import type { Ed25519Jwk } from "../rules/types.js";
import { isBlob } from "../rules/util/kinds.js";
import { optionCheck } from "../rules/util/options.js";
import type { FileMatching, SuppliedFile } from "./files.js";
import type { Finding } from "./finding.js";
import type { Explanation } from "./wording.js";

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
   * - `verified`: the file fully supports every finding. Only this is shown in green.
   * - `partial`: the signatures are valid, but at least one finding warns.
   * - `intact`: the file is valid under its own key. Anybody can make such a file, with any names.
   * - `wrong-file`: the file is valid, but one of the supplied `files` is not among those that it names. This is shown in red.
   * - `failed`: the file is not valid, or could not be checked.
   */
  readonly verdict: "verified" | "partial" | "intact" | "wrong-file" | "failed";
  /** Whether the check failed only because neither the file nor the caller supplied a whole key. */
  readonly needsKey: boolean;
  /** The fingerprint of the key that the file names, or else of the given key. */
  readonly fingerprint: string | undefined;
  /** The result of `verify`; `undefined` if there was no key to run it with. */
  readonly result: ExportVerification | undefined;
}

/** The verdict on a valid file. */
export function verdictOf(
  findings: readonly Finding[],
  { strays }: FileMatching,
  isKeyTrusted: boolean,
): Report["verdict"] {
  if (strays.length > 0) return "wrong-file";
  if (!isKeyTrusted) return "intact";
  return findings.every(({ support }) => support === "full") ? "verified" : "partial";
}
