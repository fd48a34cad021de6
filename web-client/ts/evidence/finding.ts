/** The report on an exported history is a list of findings. Several files write them, and `findings.ts` collects them. */
import type { PostMark } from "../rules/display/types.js";

/**
 * Something that a valid file leaves in doubt: the kind of a message's mark, or one that concerns the whole file.
 * {@link severityOf} says what it does to the verdict. Any release may add kinds.
 */
export type Doubt =
  | PostMark["kind"]
  | "date"
  | "unchecked-file"
  | "unsent-file"
  | "wrong-file"
  | "unchecked-server"
  | "unsigned"
  | "open-end"
  | "inactive-signer"
  | "undated"
  | "unclear-member";

/** The answer to one question about a valid file. `support` says how well the file supports it. */
export type Finding = {
  readonly topic:
    | "content"
    | "devices"
    | "states"
    | "completeness"
    | "order"
    | "dates"
    | "wording"
    | "files"
    | "time"
    | "server";
  readonly question: string;
  /** A few words, without a full stop. */
  readonly answer: string;
  /** Whole sentences. */
  readonly details: readonly string[];
} & ({ readonly support: "full" } | { readonly support: "partial" | "none"; readonly doubts: readonly Doubt[] });
