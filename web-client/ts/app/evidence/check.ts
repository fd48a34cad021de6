/**
 * Checks an exported history or a receipt, and explains the result to people. The commands and the page at `/verify/` share these words.
 * A program that only needs the facts uses `verify`.
 */
import { type CheckOptions, type Report, verdictOf } from "../report/report.js";
import { RECEIPT_BYTES_MAX } from "../../rules/approvals/receipt.js";
import { ConclaveError, invalidOptions } from "../../rules/errors.js";
import { checkReceipt, type Quotation, type ReceiptReport } from "../receipt/report.js";
import { filesIn, matchFiles } from "../report/files.js";
import { fingerprintOf, keyInFile, parseExpectedKey } from "../../rules/evidence/fingerprint.js";
import type { ReportedMessage } from "../report/messages.js";
import { restore } from "../report/restore.js";
import { explain, explainMissingKey, explainProblem } from "../report/wording.js";
import { isBlob } from "../../rules/util/kinds.js";
import { optionCheck } from "../../rules/util/options.js";
import { verify } from "../../endpoint/verify.js";
import { isOldExport, OLD_EXPORT_ADVICE } from "../../rules/content/release_0_4.js";

const checkNames = /* @__PURE__ */ optionCheck<CheckOptions>({
  key: true,
  files: true,
  signal: true,
  onProgress: true,
  wasm: true,
});

function checkOptions(options: CheckOptions): void {
  checkNames(options);
  const { files = [] } = options;
  if (!Array.isArray(files) || !files.every(isBlob)) throw invalidOptions("`files` is not an array of blobs");
}

/** The exit status of a command for each verdict. For one file, use {@link exitStatusOf}. */
export const EXIT_BY_VERDICT: Readonly<Record<Report["verdict"], number>> = {
  verified: 0,
  failed: 1,
  "wrong-file": 1,
  intact: 4,
  partial: 5,
  unapproved: 6,
};

const EXIT_EDITED = 7;

/** The exit status for a report. A green receipt with an edit gives 7, so that a script does not act on the input that was asked for. */
export function exitStatusOf(report: Report | ReceiptReport): number {
  const isEdited = "approval" in report && report.approval?.outcome === "edited";
  return isEdited && report.verdict === "verified" ? EXIT_EDITED : EXIT_BY_VERDICT[report.verdict];
}

const OLD_EXPORT = { headline: "This file is too old for this checker", summary: OLD_EXPORT_ADVICE };

/** How many marked messages {@link reportText} shows. */
const MESSAGES_SHOWN_MAX = 10;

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
 * @throws {@link ConclaveError} if `key` is malformed, and the errors of `verify`. An invalid file does not throw.
 */
export async function checkExport(file: Blob, options: CheckOptions = {}): Promise<Report> {
  checkOptions(options);
  const { key: _, files = [], ...verifying } = options;
  const expected = options.key === undefined ? undefined : await parseExpectedKey(options.key);
  const { start, read, repairs } = await restore(file);
  const named = keyInFile(start);
  const failed = { verdict: "failed", needsKey: false, fingerprint: undefined, result: undefined } as const;
  if (isOldExport(start)) return { ...failed, ...explainProblem("malformed"), ...OLD_EXPORT };
  if (named === "not-an-export") return { ...failed, ...explainProblem("malformed") };
  const key = expected?.key ?? named;
  if (key === undefined) return { ...failed, ...explainMissingKey(), needsKey: true };
  const fingerprint = await fingerprintOf(named ?? key);
  if (expected !== undefined && expected.fingerprint !== fingerprint)
    return { ...failed, ...explainProblem("other-registry"), fingerprint };
  try {
    const result = await verify(read(), key, { ...verifying, excerpt: true });
    const matching = result.verified ? await matchFiles(filesIn(result.posts), files, options.signal) : undefined;
    const explanation = explain(result, expected !== undefined, repairs, matching);
    const verdict = matching === undefined ? "failed" : verdictOf(explanation, matching, expected !== undefined);
    return { verdict, needsKey: false, fingerprint, result, ...explanation };
  } catch (error) {
    // An unusable key in the file is the file's fault, not the caller's.
    if (key === named && error instanceof ConclaveError && error.code === "invalid-options")
      return { ...failed, ...explainProblem("malformed") };
    throw error;
  }
}

const RECEIPT_START = /^\s*\{\s*"decisions"\s*:/;
const RECEIPT_END = /"rotations":"[\w-]*","timestamp":(?:null|\{"signature":"[\w-]*","time":"[\w:-]*"\})\}\s*$/;

/** Whether a file begins or ends like the receipt of an approval, so that one with a damaged start is found too. Nothing is verified. */
export async function isReceipt(file: Blob): Promise<boolean> {
  // The second start finds a receipt that follows many blanks, or was indented: then its report can say what is wrong.
  const { start } = await restore(file);
  const text = await file.slice(0, RECEIPT_BYTES_MAX).text();
  return (
    RECEIPT_START.test(start) || RECEIPT_START.test(text) || (file.size <= RECEIPT_BYTES_MAX && RECEIPT_END.test(text))
  );
}

/**
 * Like {@link checkExport}, but also takes the receipt of an approval. Use it to show a person whatever file they bring. A program
 * that acts on a receipt uses `verifyApproval`.
 *
 * @throws the errors of {@link checkExport}.
 */
export async function checkFile(file: Blob, options: CheckOptions = {}): Promise<Report | ReceiptReport> {
  checkOptions(options);
  return ((await isReceipt(file)) ? checkReceipt : checkExport)(file, options);
}

/** Every line that a member wrote begins with a bar, so that it cannot pose as a line of the report. */
const framed = (text: string): string[] => text.split(/\r?\n/).map((line) => `| ${line}`);

function quotationText({ label, text, file }: Quotation): string {
  return [`${label}:`, ...framed(text), ...(file ? [file.text] : [])].join("\n  ");
}

function messageText({ number, author, repliesTo, parts, marks }: ReportedMessage): string {
  return [
    `Message ${number}, from ${author}:`,
    ...parts.flatMap(({ text }) => framed(text)),
    ...(repliesTo === undefined ? [] : [`${repliesTo.title}:`, ...framed(repliesTo.text)]),
    ...marks.map(({ text }) => text),
  ].join("\n  ");
}

/** Formats a report for a terminal. Of an export's posts, it has only the first ten with a mark. Hidden characters are marked. */
export function reportText(report: Report | ReceiptReport): string {
  const { headline, summary, technical, remarks, messages, findings, limits, fingerprint, verdict } = report;
  const marked = verdict === "failed" ? [] : messages.filter(({ marks }) => marks.length > 0);
  return [
    [headline, summary, ...remarks, technical].filter(Boolean).join("\n"),
    ...("quotations" in report ? report.quotations.map(quotationText) : []),
    ...marked.slice(0, MESSAGES_SHOWN_MAX).map(messageText),
    ...findings.map(({ question, answer, details }) => [`${question} ${answer}.`, ...details].join("\n  ")),
    ...(fingerprint === undefined ? [] : [`Server fingerprint: ${fingerprint}`]),
    ...(limits.length === 0 ? [] : [["Not proven:", ...limits].join("\n  - ")]),
  ].join("\n\n");
}
