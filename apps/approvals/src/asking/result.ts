/**
 * An app should not depend on the stored records of its requests. These are the public types of a sent request and its result, and the
 * functions that make them from the records.
 */
import type { AgentAddress, DownloadOptions, FilePart, JsonValue } from "@conclave/client";
import type { ApprovalOutcome, Party, Verdict } from "@conclave/client/app";
import type { DecisionPayload, RequestPayload } from "@conclave/client/extension";
import type { Edit } from "@conclave/client/verify";
import type { Checked } from "../statements/rules/check.js";
import { type Ending, inputAfter } from "../statements/rules/outcome.js";
import { statementsIn } from "../statements/rules/receipt.js";
import { deadlineOf, timeOf } from "../statements/rules/times.js";
import { makeReceipt } from "../statements/statements.js";
import type { AddresseeState } from "./rules/addressee.js";
import { type Asked, decisionIn } from "./rules/asked.js";
import { addresseesOf, type SendingParts } from "./sending.js";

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

/** A file of a request. */
export interface ApprovalFile {
  /** The asker's word. Save the file under `safeFileName(name)`. */
  readonly name: string;
  /** The media type, by the asker's word. */
  readonly type: string;
  /** In bytes. */
  readonly size: number;
  /** Downloads and checks the file, like `Endpoint.download`. */
  blob(options?: DownloadOptions): Promise<Blob>;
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
  /** The request's files. They can be downloaded for as long as the deployment keeps them. */
  readonly files: readonly ApprovalFile[];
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
   * Returns the file that `verifyApproval` checks. Without an answer of the Registry, it has no date. An `ApprovalAgent` returns the
   * file that it has stored, with the date of the outcome. Any other asker gets today's date, so it should save the file at once.
   *
   * @throws {@link client!ConclaveError ConclaveError}
   */
  receipt(): Promise<Blob>;
}

/** An approval that this endpoint has asked for, as it stands now. */
export interface AskedApproval extends ApprovalTerms {
  /** It is `lost` if a former agent of an `ApprovalAgent` has left it open. Nobody knows then how it has ended. Repeat the request to ask again. */
  readonly status: "open" | ApprovalOutcome | "lost";
  /** While it is open, the decisions so far, one for each device. They may still turn out not to count. Then those that counted. */
  readonly decisions: readonly ApprovalDecision[];
  /** How far the request has come for each addressee, in the order of `to`. */
  readonly addressees: readonly AddresseeState[];
  /** `undefined` while it is open, and if it is lost. */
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

export const fileOf = (source: Pick<ResultSource, "download">, file: FilePart): ApprovalFile => ({
  name: file.name,
  type: file.type,
  size: file.size,
  blob: (options) => source.download(file, options),
});

/** Where a result gets its receipt and its files. */
export interface ResultSource {
  receipt(asked: Asked & { readonly ending: Ending }): Promise<Blob>;
  download(file: FilePart, options: DownloadOptions | undefined): Promise<Blob>;
}

export const sourceOf = ({ endpoint, sentRequests }: SendingParts): ResultSource =>
  sentRequests.keeper ?? {
    receipt: ({ request, ending }) => makeReceipt(endpoint, statementsIn({ request, ...ending })),
    download: (file, options) => endpoint.download(file, options),
  };

/** Returns `undefined` while the request is open. */
export function resultOf(source: ResultSource, asked: Asked, wasStored: boolean): ApprovalResult | undefined {
  const { request, files, ending } = asked;
  if (ending === undefined) return undefined;
  const { outcome, note } = ending.outcome.statement.payload;
  const decisions = ending.decisions.map(decisionOf);
  return {
    ...termsOf(request),
    outcome,
    input: inputAfter(request.statement.payload, decisions[0]?.edit) ?? undefined,
    files: files.map((file) => fileOf(source, file)),
    decisions,
    note: note ?? undefined,
    decidedAt: timeOf(ending.outcome),
    wasStored,
    receipt: () => source.receipt({ ...asked, ending }),
  };
}

export async function askedApprovalOf(parts: SendingParts, asked: Asked): Promise<AskedApproval> {
  const result = resultOf(sourceOf(parts), asked, true);
  const recipients = await parts.sentRequests.recipientsOf(asked);
  const soFar = recipients.flatMap((recipient) => decisionIn(recipient) ?? []).map(decisionOf);
  const decisions = result?.decisions ?? soFar.sort((one, other) => one.at - other.at);
  const addressees = await addresseesOf(parts, { asked, recipients });
  return { ...termsOf(asked.request), status: result?.outcome ?? "open", decisions, addressees, result };
}
