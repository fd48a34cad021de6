/**
 * Checks an exported history and explains the result to people. The commands and the page at `/verify/` share these words.
 * A program that only needs the facts uses `verify`.
 *
 * @packageDocumentation
 */
import { VerifyError } from "./errors.js";
import { fingerprintOf, keyInFile, parseExpectedKey } from "./report/key.js";
import { explain, explainMissingKey, type Explanation, explainProblem } from "./report/wording.js";
import type { Ed25519Jwk } from "./types.js";
import { type ExportVerification, verify, type VerifyOptions } from "./verify.js";

export { ConclaveError, VerifyError } from "./errors.js";
export { fingerprintOf, isKeyText } from "./report/key.js";
export { type Explanation, type Finding, namesText, timeText } from "./report/wording.js";

/** How to check a file. */
export interface CheckOptions extends VerifyOptions {
  /**
   * The Registry's key, from a source that you trust: a JWK, its JSON text, its thumbprint URI or its fingerprint. Without it,
   * the key in the file is used, and the best verdict is `intact`. A file without a header needs the whole key.
   */
  readonly key?: Ed25519Jwk | string | undefined;
}

/** The result of {@link checkExport}. */
export interface Report extends Explanation {
  /** `intact` means that the file is valid under its own key. Anybody can make such a file, with any names. */
  readonly verdict: "verified" | "intact" | "failed";
  /** Whether the check failed only because neither the file nor the caller supplied a whole key. */
  readonly needsKey: boolean;
  /** The fingerprint of the key that the file names, or else of the given key. */
  readonly fingerprint: string | undefined;
  /** The result of `verify`; `undefined` if there was no key to run it with. */
  readonly result: ExportVerification | undefined;
}

/**
 * Verifies a file, and says what it proves and what it does not.
 *
 * @example
 * ```js
 * const report = await checkExport(await fs.openAsBlob("history.jsonl"), { key: fingerprint });
 * console.log(reportText(report));
 * ```
 *
 * @throws {@link VerifyError} if `key` is malformed, and the errors of `verify`. An invalid file does not throw.
 */
export async function checkExport(file: Blob, options: CheckOptions = {}): Promise<Report> {
  const expected = options.key === undefined ? undefined : await parseExpectedKey(options.key);
  const named = await keyInFile(file);
  const failed = { verdict: "failed", needsKey: false, fingerprint: undefined, result: undefined } as const;
  if (named === "not-an-export") return { ...failed, ...explainProblem("malformed") };
  const key = expected?.key ?? named;
  if (key === undefined) return { ...failed, ...explainMissingKey(), needsKey: true };
  const fingerprint = await fingerprintOf(named ?? key);
  if (expected !== undefined && expected.fingerprint !== fingerprint)
    return { ...failed, ...explainProblem("other-registry"), fingerprint };
  try {
    const result = await verify(file, key, options);
    const verdict = !result.verified ? "failed" : expected === undefined ? "intact" : "verified";
    return { verdict, needsKey: false, fingerprint, result, ...explain(result, expected !== undefined) };
  } catch (error) {
    // An unusable key in the file is the file's fault, not the caller's.
    if (key === named && error instanceof VerifyError) return { ...failed, ...explainProblem("malformed") };
    throw error;
  }
}

/** Formats a report for a terminal. It contains no posts, and no control characters other than line feeds. */
export function reportText({ headline, summary, technical, findings, limits, fingerprint }: Report): string {
  return [
    [headline, summary, technical].filter(Boolean).join("\n"),
    ...findings.map(({ question, answer, details }) => [`${question} ${answer}.`, ...details].join("\n  ")),
    ...(fingerprint === undefined ? [] : [`Server fingerprint: ${fingerprint}`]),
    ...(limits.length === 0 ? [] : [["Not proven:", ...limits].join("\n  - ")]),
  ].join("\n\n");
}
