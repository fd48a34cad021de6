/**
 * A person who brings a file may not know whether it is a receipt or an exported history. These functions take both, and leave
 * a history to the client's checker. The commands and the page at `/verify/` share their words.
 */
import { checkOptions, framed, restore, textWithQuotes } from "@conclave/client/extension";
import {
  checkExport,
  type CheckOptions,
  EXIT_BY_VERDICT as EXIT_BY_EXPORT_VERDICT,
  type Report,
  reportText as exportText,
} from "@conclave/client/verify";
import { RECEIPT_BYTES_MAX } from "../statements/rules/receipt.js";
import { checkReceipt, type Quotation, type ReceiptReport } from "./report.js";

/** The exit status of a command for each verdict. For one file, use {@link exitStatusOf}. */
export const EXIT_BY_VERDICT: Readonly<Record<ReceiptReport["verdict"], number>> = {
  ...EXIT_BY_EXPORT_VERDICT,
  unapproved: 6,
};

const EXIT_EDITED = 7;

/** The exit status for a report. A green receipt with an edit gives 7, so that a script does not act on the input that was asked for. */
export function exitStatusOf(report: Report | ReceiptReport): number {
  const isEdited = "approval" in report && report.approval?.outcome === "edited";
  return isEdited && report.verdict === "verified" ? EXIT_EDITED : EXIT_BY_VERDICT[report.verdict];
}

const RECEIPT_START = /^\s*\{\s*"decisions"\s*:/;
const RECEIPT_END =
  /"rotations":"[\w-]*","timestamp":(?:null|\{"signature":"[\w-]*",(?:"states":\{[\w",:{}-]{0,4096}\},)?"time":"[\w:-]*"\})\}\s*$/;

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
 * Like `checkExport`, but also takes the receipt of an approval. Use it to show a person whatever file they bring. A program
 * that acts on a receipt uses `verifyApproval`.
 *
 * @throws the errors of `checkExport`.
 */
export async function checkFile(file: Blob, options: CheckOptions = {}): Promise<Report | ReceiptReport> {
  checkOptions(options);
  return ((await isReceipt(file)) ? checkReceipt : checkExport)(file, options);
}

function quotationText({ label, text, file }: Quotation): string {
  return [`${label}:`, ...framed(text), ...(file ? [file.text] : [])].join("\n  ");
}

/** Formats the report on a receipt or on an exported history for a terminal. Hidden characters are marked. */
export function reportText(report: Report | ReceiptReport): string {
  return "quotations" in report ? textWithQuotes(report, report.quotations.map(quotationText)) : exportText(report);
}
