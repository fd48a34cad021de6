/**
 * Checks an exported history and explains the result in plain English, because a person cannot judge an export from its
 * signatures alone. The command-line tools and the `/verify/` page share this wording. A program that needs only the
 * facts should use `verify`.
 */
import { checkReportOptions, type CheckOptions, type Report, computeVerdict } from "./report.js";
import { prepareDisplay } from "../rules/display/display.js";
import { forEachYielding } from "../time/yield.js";
import { ConclaveError, invalidOptionsError } from "../rules/errors.js";
import { isBlob } from "../rules/util/type_guards.js";
import { matchFiles } from "./attachment_matching.js";
import { fingerprintOf, readHeaderKey, parseExpectedKey } from "../rules/evidence/fingerprint.js";
import { readFirstLine, repairFile, UnrepairableFileError } from "./repair_export_file.js";
import { explainExport, explainMissingKey, explainProblem } from "./explain_export.js";
import { verify } from "./verify.js";

/**
 * The exit status of the command-line tools for each verdict.
 *
 * Exported for Conclave's own tools. It may change or be removed in any release.
 *
 * @beta
 */
export const EXIT_BY_VERDICT: Readonly<Record<Report["verdict"], number>> = {
  verified: 0,
  failed: 1,
  "wrong-file": 1,
  "key-unchecked": 4,
  "has-warnings": 5,
  "open-ended": 6,
};

const FAILED = { verdict: "failed", needsKey: false, fingerprint: undefined, result: undefined } as const;

const monotonicNowMs = (): number => performance.now();

/**
 * Verifies an exported history, and reports what it does and does not prove. Unlike `verify`, it always accepts
 * excerpts, and first repairs harmless damage such as changed line endings.
 *
 * @example
 * ```js
 * const report = await checkExport(await fs.openAsBlob("history.jsonl"), { key: fingerprint });
 * console.log(formatReport(report));
 * ```
 *
 * @throws {@link ConclaveError} if `file` is not a `Blob` or `key` is malformed, and any error that `verify` throws. An
 *   invalid file does not throw.
 */
export async function checkExport(file: Blob, options: CheckOptions = {}): Promise<Report> {
  checkReportOptions(options);
  if (!isBlob(file)) throw invalidOptionsError("the export is not a Blob: wrap its text or bytes in `new Blob([…])`");
  try {
    return await repairAndCheck(file, options);
  } catch (error) {
    if (error instanceof UnrepairableFileError) return { ...FAILED, ...explainProblem(error.problem) };
    throw error;
  }
}

async function repairAndCheck(file: Blob, options: CheckOptions): Promise<Report> {
  const { key: _, files = [], ...verifying } = options;
  const expected = options.key === undefined ? undefined : await parseExpectedKey(options.key);
  const named = readHeaderKey(await readFirstLine(file));
  if (typeof named === "string") return { ...FAILED, ...explainProblem(named) };
  const key = expected?.key ?? named;
  if (key === undefined) return { ...FAILED, ...explainMissingKey(), needsKey: true };
  const fingerprint = await fingerprintOf(named ?? key);
  if (expected !== undefined && expected.fingerprint !== fingerprint)
    return { ...FAILED, ...explainProblem("other-registry"), fingerprint };
  try {
    const { stream, repairs } = await repairFile(file);
    const result = await verify(stream, key, { ...verifying, excerpt: true });
    const matching = result.signaturesValid ? await matchFiles(result.posts, files, options.signal) : undefined;
    // Work in time slices. Otherwise a member could freeze the reader's page with text that is slow to analyse.
    await forEachYielding(result.posts, monotonicNowMs, ({ content }) => {
      options.signal?.throwIfAborted();
      prepareDisplay(content);
    });
    const explanation = explainExport(result, expected !== undefined, repairs, matching);
    const verdict = matching === undefined ? "failed" : computeVerdict(explanation.findings);
    return { verdict, needsKey: false, fingerprint, result, ...explanation };
  } catch (error) {
    // If the unusable Registry key came from the file rather than from the caller, report a malformed file instead of
    // throwing.
    if (key === named && error instanceof ConclaveError && error.code === "invalid-options")
      return { ...FAILED, ...explainProblem("malformed") };
    throw error;
  }
}
