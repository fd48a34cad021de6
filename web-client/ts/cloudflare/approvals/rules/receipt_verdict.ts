/**
 * Decides whether a receipt lets its order run. The agent must be able to rely on the proposal and the "Yes", by the
 * same rule as for a record's posts. The receipt must also be free of other warnings, or a modified client could get
 * the action and leave the operator with a file that proves nothing.
 */

/** The maximum size of a receipt, which has to fit into a database row of 2 MB. */
const BYTES_MAX = 1_900_000;

export interface ReceiptFacts {
  /** The result of `postObjections` for the proposal and for the "Yes". */
  readonly objections: readonly string[];
  /** The result of `fileWarnings`. */
  readonly warnings: readonly string[];
  /** Each member's state in the receipt's own timestamp. A checkpoint is not enough, as the action is yet to run. */
  readonly states: readonly { readonly state: string }[];
  readonly bytes: number;
  /** Whether the receipt has any post besides the proposal and the "Yes". */
  readonly hasOtherPosts: boolean;
}

export type ReceiptVerdict =
  | { readonly kind: "usable" }
  /**
   * - `retired`: a member is retired or suspended, so every later receipt from this conversation would fail too.
   * - `unreliable`: the file is invalid, or the problem is in the proposal or the "Yes", so it may well recur.
   * - `spoiled`: the problem is in another post, which a new proposal's receipt would leave out.
   */
  | { readonly kind: "retired" | "unreliable" | "spoiled"; readonly problems: readonly string[] };

export function judgeReceipt({ objections, warnings, states, bytes, hasOtherPosts }: ReceiptFacts): ReceiptVerdict {
  if (states.some(({ state }) => state !== "active")) return { kind: "retired", problems: ["inactive-signer"] };
  if (objections.length > 0) return { kind: "unreliable", problems: [...new Set(objections)] };
  // A warning about the user's own id would block that user forever, and a direct conversation has nobody else with
  // whom the user could be confused.
  const problems = warnings.filter((warning) => warning !== "unclear-member");
  if (bytes > BYTES_MAX) problems.push("too-large");
  if (problems.length === 0) return { kind: "usable" };
  return { kind: hasOtherPosts ? "spoiled" : "unreliable", problems };
}
