/** The report on an exported history is a list of findings. Several files write them, and `findings.ts` collects them. */
import type { Mark } from "./messages.js";

/** A reason why a valid file is not green: the kind of a message's mark, or one that concerns the whole file. */
export type Doubt =
  | Mark["kind"]
  | "wrong-file"
  | "unchecked-server"
  | "unsigned"
  | "open-end"
  | "unsent-file"
  | "inactive-signer"
  | "undated"
  | "unclear-member"
  | "unchecked-file";

/** The answer to one question about a valid file. `support` says how well the file supports it. */
export type Finding = {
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
  readonly question: string;
  /** A few words, without a full stop. */
  readonly answer: string;
  /** Whole sentences. */
  readonly details: readonly string[];
} & ({ readonly support: "full" } | { readonly support: "partial" | "none"; readonly doubts: readonly Doubt[] });
