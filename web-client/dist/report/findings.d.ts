import type { VerifiedExport } from "../verify.js";
import { type FileMatching } from "./files.js";
import { type ReportedMessage } from "./messages.js";
/** The answer to one question about a valid file. */
export interface Finding {
  /** `decider` and `outcome` are only for a receipt. */
  readonly topic:
    | "content"
    | "devices"
    | "completeness"
    | "order"
    | "context"
    | "wording"
    | "files"
    | "time"
    | "server"
    | "decider"
    | "outcome";
  /** How well the file supports the answer. */
  readonly support: "full" | "partial" | "none";
  readonly question: string;
  /** A few words, without a full stop. */
  readonly answer: string;
  /** Whole sentences. */
  readonly details: readonly string[];
}
/** Returns the findings. Those about devices, order, context, wording and files are left out if the file gives nothing to say. */
export declare function findingsOf(
  result: VerifiedExport,
  messages: readonly ReportedMessage[],
  matching: FileMatching,
  isKeyTrusted: boolean,
): Finding[];
export declare function timeFinding({ existedBefore }: Pick<VerifiedExport, "existedBefore">): Finding;
export declare function serverFinding(isKeyTrusted: boolean): Finding;
