import type { Report } from "../report.js";
import { type ReportedFile } from "../report/files.js";
import { type VerifiedApproval } from "./approval.js";
/** Something that the asker or the decider wrote. Show it inside a frame, so that it cannot pose as a part of the report. */
export interface Quotation {
  /** Such as "Request" or "File 1". */
  readonly label: string;
  /** `data` is JSON, and `file` is a sentence about a file. */
  readonly kind: "text" | "data" | "file";
  /** Its hidden characters are marked. */
  readonly text: string;
  /** For a file, how it compares with the supplied ones. */
  readonly file?: ReportedFile | undefined;
}
/** The report on a receipt. Its headline says who decided what for whom. It has no `messages` and no `result`. */
export interface ReceiptReport extends Report {
  /** `undefined` if the check failed. The verdict says that the file is valid, and only `approval.decision` says what was decided. */
  readonly approval: VerifiedApproval | undefined;
  /** Whether the asker reports another result, or the decision was late and the asker does not confirm it. */
  readonly isDisputed: boolean;
  /** The request's text, input, files and key, and the reason of a rejection. Empty if the check failed. */
  readonly quotations: readonly Quotation[];
}
