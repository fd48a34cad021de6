/**
 * A person who gets a receipt cannot read its JSON. This file verifies the receipt of an approval, and builds the human-readable report
 * that the verify page and the commands show: a verdict, a headline, quotations and findings. Start at `checkReceipt`.
 */
import { type JsonValue, markedJson, markHidden } from "@conclave/client";
import {
  explainProblem,
  type FileMatching,
  fileText,
  matchFiles,
  parseExpectedKey,
  tidyProse,
  verdictOf,
  WRONG_FILE,
} from "@conclave/client/extension";
import { type CheckOptions, type Explanation, type Report, type ReportedFile, timeText } from "@conclave/client/verify";
import type { VerifiedReceipt } from "../statements/rules/receipt.js";
import { approvalOf, type VerifiedApproval } from "./approval.js";
import { clockRemarks, type Doubted, findingsOf, type ReceiptFinding } from "./findings.js";
import { changesText, partiesText, partyText, quoted } from "./names.js";
import { readReceipt, type Refusal } from "./read.js";

/** Something that the asker or an approver wrote. Show it inside a frame, so that it cannot pose as a part of the report. */
export interface Quotation {
  /** Such as "Request" or "File 1". */
  readonly label: string;
  /** `data` is JSON, and `file` is a sentence about a file. */
  readonly kind: "text" | "data" | "file";
  /** Its hidden characters are marked. */
  readonly text: string;
  /** The data as it was signed, or the text without the harmless characters of pasted text. A page shows it with `valueElement`, in place of `text`. */
  readonly value?: JsonValue;
  /** For a file, how it compares with the supplied ones. */
  readonly file?: ReportedFile | undefined;
}

/** The report on a receipt. Its headline says who decided what for whom. It has no `messages` and no `result`. */
export interface ReceiptReport extends Omit<Report, "verdict" | "findings"> {
  /** As for an exported history, or `unapproved`: a valid receipt of a request that was rejected, was withdrawn or has expired. */
  readonly verdict: Report["verdict"] | "unapproved";
  /** Empty if the check failed. */
  readonly findings: readonly ReceiptFinding[];
  /** `undefined` if the check failed. */
  readonly approval: VerifiedApproval | undefined;
  /** The request's text, input, files and key, the edit, and the notes. Empty if the check failed. */
  readonly quotations: readonly Quotation[];
}

/** Indentation can multiply the length of nested JSON. */
const INDENTED_LENGTH_MAX = 2_000;

/** What each failed step of `docs/receipt-format.md` means. */
const REASONS: Record<Refusal["problem"], string> = {
  malformed: "it does not have the form of a receipt",
  "newer-format": "its request has a later version",
  "other-registry": "it names another key",
  rotation: "a later key of the server is not signed by an earlier one",
  card: "the server did not sign a card",
  signature: "a statement is not signed with the key of its card",
  signer: "a card does not stand for the name in its statement",
  "other-request": "a decision or the outcome is for another request",
  "other-asker": "the outcome is not signed with the request's card",
  "other-decisions": "the outcome names other decisions",
  addressee: "somebody decided who was not asked",
  late: "an approval is dated after the deadline",
  edit: "an edit is not a change that the request allows",
  outcome: "the outcome does not follow from the decisions and the request's times",
  timestamp: "the server did not date these contents",
};

const LIMITS = [
  "That an addressee received the request, or decided nothing else. Only an export of the conversation shows that.",
  "Who held a device, or that it was not retired after the receipt's date. Older receipts show no retirement at all. Anybody with a user's login can register a device.",
  "That a name is the one you have in mind. Compare it letter by letter: “rn” can look like “m”.",
  "What a device showed, that anybody read the request or opened its files, or that its text agrees with its input.",
  "That the asker did what was approved, or did it only once.",
];

function explainRefusal({ problem }: Refusal): Explanation {
  const worded = (headline: string, summary: string) => ({ ...explainProblem("malformed"), headline, summary });
  switch (problem) {
    case "malformed":
      return worded(
        "This file cannot be read as a receipt",
        "It is another kind of file, or it was damaged. Indenting it or adding text to it is enough to damage it.",
      );
    case "newer-format":
    case "other-registry":
      return explainProblem(problem);
    case "timestamp":
      return explainProblem("foreign-timestamp");
    case "rotation":
    case "card":
    case "signature":
      return explainProblem("altered");
    default:
      return worded("This receipt is false", `Its parts are signed, but ${REASONS[problem]}.`);
  }
}

/** Says who did what. A text that may mislead is not quoted. */
function eventText({ request, decisions, outcome }: VerifiedReceipt, mayMislead: boolean): string {
  const asked = request.statement.payload;
  const decided = decisions.map(({ statement }) => statement.payload);
  const asker = partyText(asked.by);
  const deciders = partiesText(decided.map(({ by }) => by));
  const what = (mayMislead ? undefined : quoted(tidyProse(asked.text))) ?? "the request below";
  const ending = outcome.statement.payload.outcome;
  switch (ending) {
    case "approved":
    case "rejected":
      return `${deciders} ${ending} ${what} for ${asker}`;
    case "edited": {
      // The text still has the old values, so the change comes first.
      const changes = mayMislead ? undefined : changesText(asked, decided[0]?.edit ?? {});
      return `${deciders} changed ${changes ?? "the input as shown below"}, and with that change approved ${what} for ${asker}`;
    }
    case "withdrawn":
      return `${asker} withdrew ${what}`;
    case "expired":
      return `${asker} reports that ${what} has expired`;
  }
}

/** The headline has room for one doubt. */
function headlineOf(receipt: VerifiedReceipt, findings: readonly Doubted[]): string {
  const doubts = findings.filter(({ support }) => support !== "full").map(({ doubt }) => doubt);
  const doubt = doubts.includes(WRONG_FILE) ? WRONG_FILE : doubts[0];
  const mayMislead = findings.some(({ topic }) => topic === "wording");
  return `By the server's word, ${eventText(receipt, mayMislead)}${doubt === undefined ? "" : `, but ${doubt}`}`;
}

function quotationsOf({ request, decisions, outcome }: VerifiedReceipt, matching: FileMatching): Quotation[] {
  const { by: asker, text, input, files, key } = request.statement.payload;
  const words = (label: string, text: string | null): Quotation[] =>
    text === null ? [] : [{ label, kind: "text", text: markHidden(text), value: text }];
  const prose = (label: string, text: string | null): Quotation[] => words(label, text && tidyProse(text));
  const data = (label: string, value: JsonValue): Quotation[] => {
    const indent = JSON.stringify(value, null, 2).length <= INDENTED_LENGTH_MAX ? 2 : 0;
    return value === null ? [] : [{ label, kind: "data", text: markedJson(value, indent), value }];
  };
  const decided = decisions.map(({ statement }) => statement.payload);
  const edit = decided[0]?.edit ?? null;
  return [
    ...prose("Request", text),
    ...data(edit === null ? "Input" : "Input before the change", input),
    ...data("Changed to", edit),
    ...files.map(
      (file, at) =>
        ({ label: `File ${at + 1}`, kind: "file", text: fileText(file), file: matching.files[at] }) as const,
    ),
    // The key and the notes have room for a sentence, and must not read as a part of what was approved.
    ...words("Order or reference number", key),
    ...decided.flatMap(({ by, note }) => prose(`Note of ${partyText(by)}`, note)),
    ...prose(`Note of ${partyText(asker)}`, outcome.statement.payload.note),
  ];
}

/**
 * See `checkFile`, which has checked the options.
 *
 * @internal
 */
export async function checkReceipt(file: Blob, options: CheckOptions): Promise<ReceiptReport> {
  const { key, files = [], signal } = options;
  signal?.throwIfAborted();
  const expected = key === undefined ? undefined : (await parseExpectedKey(key)).fingerprint;
  const reading = await readReceipt(file, expected, options);
  const common = { needsKey: false, fingerprint: reading.fingerprint, result: undefined };
  if ("problem" in reading) {
    const technical = `${reading.problem}: ${reading.reason ?? REASONS[reading.problem]}`;
    return { verdict: "failed", ...explainRefusal(reading), technical, ...common, approval: undefined, quotations: [] };
  }
  const { receipt } = reading;
  const matching = await matchFiles([receipt.request.statement.payload.files], files, signal);
  const doubted = findingsOf(receipt, matching, expected !== undefined);
  const findings = doubted.map(({ doubt: _, warnings: __, ...finding }) => finding);
  const warnings = doubted.flatMap(({ support, warnings }) => (support === "full" ? [] : warnings));
  const approval = approvalOf(receipt, warnings);
  const verdict = verdictOf(findings, matching, expected !== undefined);
  const isApproved = approval.outcome === "approved" || approval.outcome === "edited";
  const trust =
    expected === undefined
      ? "The signatures are valid, but anybody could have made this file. Compare the server's fingerprint."
      : "The signatures are valid, and come from the server that you expected.";
  return {
    verdict: !isApproved && (verdict === "verified" || verdict === "partial") ? "unapproved" : verdict,
    headline: headlineOf(receipt, doubted),
    summary: `The request ended on ${timeText(approval.decidedAt)}, by the asker's clock. ${trust}`,
    ...common,
    remarks: clockRemarks(receipt),
    approval,
    quotations: quotationsOf(receipt, matching),
    messages: [],
    files: matching.files,
    findings,
    limits: LIMITS,
  };
}
