/** The report on an exported history is a list of findings. Several files write them, and `findings.ts` collects them. */

/** The answer to one question about a valid file. */
export interface Finding {
  readonly topic:
    | "content"
    | "devices"
    | "states"
    | "completeness"
    | "order"
    | "dates"
    | "context"
    | "wording"
    | "files"
    | "time"
    | "server";
  /** How well the file supports the answer. */
  readonly support: "full" | "partial" | "none";
  readonly question: string;
  /** A few words, without a full stop. */
  readonly answer: string;
  /** Whole sentences. */
  readonly details: readonly string[];
}
