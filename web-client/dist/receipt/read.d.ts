/**
 * Verifies a receipt, and returns what its signatures prove. Start at `readReceipt`.
 *
 * The wasm module verifies each post as an excerpt of its own, and the timestamp. This file only checks that the posts belong together.
 */
import { type Member } from "../api/certified.js";
import { type Decision, type Outcome, type Request } from "../approvals/format.js";
import { type Repair } from "../report/restore.js";
import type { HistoryEntry } from "../types.js";
import { type VerifyOptions } from "../verify.js";
/** Three posts of the largest size with their signatures need a quarter of this, even as UTF-16. */
export declare const RECEIPT_BYTES_MAX: number;
/** One of the two members. */
export interface Party extends Member {
  /** `principalId` means nothing unless the agent is a user's device. */
  readonly isDevice: boolean;
  /** That user's id, if the receipt has it. */
  readonly userId: string | undefined;
}
/** A verified post with its meaning. */
export type Signed<Meaning> = Meaning & {
  readonly post: HistoryEntry;
};
/** The contents of a valid receipt. */
export interface Receipt {
  readonly asker: Party;
  readonly decider: Party;
  readonly request: Signed<Request>;
  readonly decision: Signed<Decision>;
  readonly outcome: Signed<Outcome> | undefined;
  /** The Registry's time: RFC 3339, in UTC. */
  readonly existedBefore: string | undefined;
}
/** Why a receipt is not valid. `mismatched` means valid posts that are no request with its decision and its outcome. */
export type ReceiptProblem =
  | "malformed"
  | "newer-format"
  | "other-registry"
  | "altered"
  | "cut"
  | "mismatched"
  | "foreign-user"
  | "foreign-timestamp";
/** The first fault of a receipt. */
export declare class Refusal {
  readonly problem: ReceiptProblem;
  /** Counts from 1. */
  readonly line: number;
  /** It can quote the file. */
  readonly reason: string;
  constructor(problem: ReceiptProblem, line: number, reason: string);
}
/** The result of {@link readReceipt}. */
export interface Reading {
  readonly receipt: Receipt | Refusal;
  /** That of the key which the file names; `undefined` if it has no valid header. */
  readonly fingerprint: string | undefined;
  readonly repairs: Iterable<Repair>;
}
type Verifying = Pick<VerifyOptions, "signal" | "wasm">;
/**
 * Without the `expected` fingerprint, the key in the file is used, and anybody could have made the file.
 *
 * @throws the errors of `verify`. An invalid file does not throw.
 */
export declare function readReceipt(file: Blob, expected: string | undefined, options: Verifying): Promise<Reading>;
export {};
