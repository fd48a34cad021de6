/**
 * The types of the findings that make up the report on an exported history. Several files produce findings, and
 * `build_findings.ts` collects them.
 */
import type { PostMark } from "../rules/display/types.js";

/**
 * Something that a valid export leaves uncertain: either a kind of warning or note on one message, or a concern about
 * the whole file. {@link severityOf} returns its effect on the verdict. Any release may add new kinds.
 */
export type Concern =
  | PostMark["kind"]
  | "left-out"
  | "date"
  | "earlier-date"
  | "unchecked-file"
  | "unsent-file"
  | "wrong-file"
  | "unchecked-server"
  | "unsigned"
  | "open-end"
  | "inactive-signer"
  | "undated"
  | "unclear-member";

/**
 * The answer to one question about a valid export, such as whether it is complete. `support` rates how well the file
 * supports that answer.
 */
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
  /** A short answer to `question`, without a full stop. */
  readonly answer: string;
  /** The explanation of the answer, in complete sentences. */
  readonly details: readonly string[];
} & ({ readonly support: "full" } | { readonly support: "partial" | "none"; readonly concerns: readonly Concern[] });
