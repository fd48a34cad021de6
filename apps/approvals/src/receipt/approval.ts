/**
 * A program that acts on a receipt needs its facts, and not its signatures. This is the public result type of `verifyApproval`, and the
 * function that makes it from a verified receipt.
 */
import type { AgentAddress, JsonValue } from "@conclave/client";
import type { ApprovalOutcome, Party, Verdict } from "@conclave/client/app";
import type { Edit, NamedFile } from "@conclave/client/verify";
import { inputAfter } from "../statements/rules/outcome.js";
import type { VerifiedReceipt } from "../statements/rules/receipt.js";

/**
 * A reason to read a valid receipt with care. `docs/receipt-format.md` defines each. Only a check without a key has `no-fingerprint`.
 */
export type ReceiptWarning =
  | "asker-time"
  | "file-name"
  | "files"
  | "hidden-text"
  | "inactive-signer"
  | "late-signer"
  | "look-alike"
  | "names"
  | "no-fingerprint"
  | "swapped-numbers"
  | "unchecked-signer"
  | "undated";

/** A decision that counted. */
export interface VerifiedDecision {
  readonly by: Party;
  /** The agent that signed: a device of `by`, or `by` itself. */
  readonly device: AgentAddress;
  /** When the Registry issued that agent's card: RFC 3339, in UTC. */
  readonly deviceRegistered: string;
  readonly verdict: Verdict;
  /** The changed keys of the input, with their new values. */
  readonly edit: Edit | undefined;
  readonly note: string | undefined;
  /** By that agent's own clock: RFC 3339, in UTC. */
  readonly at: string;
}

/** What a valid receipt proves. The strings are as they were signed: show them with `markHidden`. Times are RFC 3339, in UTC. */
export interface VerifiedApproval {
  /** The hash of the request. The asker and every addressee know the approval by it. */
  readonly id: string;
  readonly outcome: ApprovalOutcome;
  readonly asker: Party;
  /** The asker's name for the approval. Accept each key only once: a receipt can be shown any number of times. */
  readonly key: string;
  /** Who was asked, sorted. */
  readonly to: readonly Party[];
  /** How many of them had to approve. */
  readonly need: number;
  /** It is not changed by an edit, so it can still name the old values. */
  readonly text: string;
  /** The request's input, with the edit if there is one. `null` if it has none. */
  readonly input: JsonValue;
  /** The files that the request names. */
  readonly files: readonly NamedFile[];
  /** The decisions that counted, by the asker's word. It could have left out others. */
  readonly decisions: readonly VerifiedDecision[];
  /** The asker's note on the outcome, such as the reason for a withdrawal. */
  readonly note: string | undefined;
  /** By the asker's clock. */
  readonly askedAt: string;
  readonly expiresAt: string;
  /** When the asker signed the outcome, by its own clock. */
  readonly decidedAt: string;
  /** The receipt existed before this time, by the Registry's clock. `undefined` if the Registry did not date it. */
  readonly existedBefore: string | undefined;
  /** The name of each warning, sorted. The report of `checkFile` explains them. */
  readonly warnings: readonly ReceiptWarning[];
}

/** @internal */
export function approvalOf(receipt: VerifiedReceipt, warnings: readonly ReceiptWarning[]): VerifiedApproval {
  const request = receipt.request.statement.payload;
  const outcome = receipt.outcome.statement.payload;
  const { key, to, need, text, files, expiresAt } = request;
  const decisions = receipt.decisions.map(({ statement, agent, registered }): VerifiedDecision => {
    const { by, verdict, edit, note, at } = statement.payload;
    return {
      by,
      device: agent,
      deviceRegistered: registered,
      verdict,
      edit: edit ?? undefined,
      note: note ?? undefined,
      at,
    };
  });
  return {
    id: receipt.request.hash,
    outcome: outcome.outcome,
    asker: request.by,
    key,
    to,
    need,
    text,
    input: inputAfter(request, decisions[0]?.edit),
    files,
    decisions,
    note: outcome.note ?? undefined,
    askedAt: request.at,
    expiresAt,
    decidedAt: outcome.at,
    existedBefore: receipt.existedBefore,
    warnings: [...new Set(warnings)].sort(),
  };
}
