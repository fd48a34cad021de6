/** Puts a verification into words. The reader knows nothing of Conclave, so the Registry is "the server" and a post is a "message". */
import type { ExportProblem, ExportVerification } from "../verify.js";
import { type FileMatching, type ReportedFile } from "./files.js";
import { type Finding } from "./findings.js";
import { type ReportedMessage } from "./messages.js";
import type { Repair } from "./restore.js";
/** A result in plain English. The wording may change between releases. */
export interface Explanation {
  readonly headline: string;
  readonly summary: string;
  /** The invalid line and the verifier's reason. It can quote the file, so keep it apart from the summary. */
  readonly technical?: string;
  /** Sentences that qualify the summary without weakening the verdict, such as damage that was undone. */
  readonly notes: readonly string[];
  /** The verified posts. If the check failed, those before the problem. */
  readonly messages: readonly ReportedMessage[];
  /** The files that the posts name. Empty if the check failed. */
  readonly files: readonly ReportedFile[];
  /** Empty if the check failed. */
  readonly findings: readonly Finding[];
  /** What even a valid file does not prove. Empty if the check failed. */
  readonly limits: readonly string[];
}
export declare function repairNotes(repairs: Iterable<Repair>): string[];
export declare function technicalText(line: number, reason: string): string;
export declare function explainProblem(problem: ExportProblem, advice?: string): Explanation;
export declare function explainMissingKey(): Explanation;
export declare function explain(
  result: ExportVerification,
  isKeyTrusted: boolean,
  repairs?: Iterable<Repair>,
  matching?: FileMatching,
): Explanation;
