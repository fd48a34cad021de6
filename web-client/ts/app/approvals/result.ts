/** The public types that describe a sent approval request and its result, and the functions that map stored records to them. */
import type { Endpoint } from "../../endpoint/index.js";
import type { AddresseeState } from "../../rules/approvals/addressee.js";
import { type Asked, decisionIn, type Ending } from "../../rules/approvals/asked.js";
import type { Checked } from "../../rules/approvals/check.js";
import { inputAfter } from "../../rules/approvals/outcome.js";
import { deadlineOf, timeOf } from "../../rules/approvals/times.js";
import type {
  ApprovalOutcome,
  DecisionPayload,
  Edit,
  Party,
  RequestPayload,
  Verdict,
} from "../../rules/content/statement.js";
import type { AgentAddress, JsonValue } from "../../rules/types.js";
import { makeReceipt } from "../receipt/statements.js";
import { addresseesOf } from "./sending.js";
import { SentRequests } from "./sent_requests.js";

/** What one addressee has decided. */
export interface ApprovalDecision {
  readonly by: Party;
  /** The device, or the program, that has signed it. */
  readonly device: AgentAddress;
  readonly verdict: Verdict;
  /** The keys of `input` that it changes, with their new values. */
  readonly edit: Edit | undefined;
  /** The addressee's own words. An asker shows them with `markHidden`. */
  readonly note: string | undefined;
  /** Milliseconds since the epoch, by the addressee's word. */
  readonly at: number;
}

/** What was asked. Times are in milliseconds since the epoch. */
export interface ApprovalTerms {
  /** The request's hash. It is the same for the asker, on every device and in the receipt. */
  readonly id: string;
  readonly key: string;
  /** The addressees, sorted. */
  readonly to: readonly Party[];
  /** How many of them must approve. */
  readonly need: number;
  readonly text: string;
  /** `undefined` if the request has none. */
  readonly input: JsonValue | undefined;
  readonly askedAt: number;
  readonly expiresAt: number;
}

/** How a request for approval has ended. Every call with its key gets the same, apart from `wasStored`. */
export interface ApprovalResult extends ApprovalTerms {
  /** `edited` is an approval of another `input`. So `outcome === "approved"` never pays the amount that was lowered. */
  readonly outcome: ApprovalOutcome;
  /** The request's input, **with the edit** if the outcome is `edited`. `text` still has the old values. */
  readonly input: JsonValue | undefined;
  /** The decisions that counted. A request that was withdrawn or has expired has none. */
  readonly decisions: readonly ApprovalDecision[];
  /** The note of `withdrawApproval`. */
  readonly note: string | undefined;
  /** When the asker signed the outcome, in milliseconds since the epoch. */
  readonly decidedAt: number;
  /**
   * `true` if the outcome was stored before this call began, so you may have acted on it already. It is no lock: two calls that
   * wait at the same time both get `false`.
   */
  readonly wasStored: boolean;
  /**
   * Returns the file that `verifyApproval` checks. Without an answer of the Registry, it has no date.
   *
   * @throws {@link client!ConclaveError ConclaveError}
   */
  receipt(): Promise<Blob>;
}

/** An approval that this endpoint has asked for, as it stands now. */
export interface AskedApproval extends ApprovalTerms {
  readonly status: "open" | ApprovalOutcome;
  /** While it is open, the decisions so far, one for each device. They may still turn out not to count. Then those that counted. */
  readonly decisions: readonly ApprovalDecision[];
  /** How far the request has come for each addressee, in the order of `to`. */
  readonly addressees: readonly AddresseeState[];
  /** `undefined` while it is open. */
  readonly result: ApprovalResult | undefined;
}

export function termsOf(request: Checked<RequestPayload>): ApprovalTerms {
  const { key, to, need, text, input } = request.statement.payload;
  const times = { askedAt: timeOf(request), expiresAt: deadlineOf(request) };
  return { id: request.hash, key, to, need, text, input: input ?? undefined, ...times };
}

export function decisionOf(decision: Checked<DecisionPayload>): ApprovalDecision {
  const { by, verdict, edit, note } = decision.statement.payload;
  return {
    by,
    device: decision.agent,
    verdict,
    edit: edit ?? undefined,
    note: note ?? undefined,
    at: timeOf(decision),
  };
}

export const receiptOf = (endpoint: Endpoint, request: Checked<RequestPayload>, ending: Ending): Promise<Blob> =>
  makeReceipt(endpoint, {
    request: request.statement,
    decisions: ending.decisions.map(({ statement }) => statement),
    outcome: ending.outcome.statement,
  });

/** Returns `undefined` while the request is open. */
export function resultOf(
  endpoint: Endpoint,
  { request, ending }: Asked,
  wasStored: boolean,
): ApprovalResult | undefined {
  if (ending === undefined) return undefined;
  const { outcome, note } = ending.outcome.statement.payload;
  const decisions = ending.decisions.map(decisionOf);
  return {
    ...termsOf(request),
    outcome,
    input: inputAfter(request.statement.payload, decisions[0]?.edit) ?? undefined,
    decisions,
    note: note ?? undefined,
    decidedAt: timeOf(ending.outcome),
    wasStored,
    receipt: () => receiptOf(endpoint, request, ending),
  };
}

export async function askedApprovalOf(endpoint: Endpoint, asked: Asked): Promise<AskedApproval> {
  const result = resultOf(endpoint, asked, true);
  const recipients = await endpoint.part(SentRequests).recipientsOf(asked);
  const soFar = recipients.flatMap((recipient) => decisionIn(recipient) ?? []).map(decisionOf);
  const decisions = result?.decisions ?? soFar.sort((one, other) => one.at - other.at);
  const addressees = await addresseesOf(endpoint, { asked, recipients });
  return { ...termsOf(asked.request), status: result?.outcome ?? "open", decisions, addressees, result };
}
