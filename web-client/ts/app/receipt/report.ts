/** Checks a receipt, and puts the result into the words that the page and the commands show. Start at `checkReceipt`. */
import { markedJson, markHidden } from "../../rules/content/hidden.js";
import { readContent } from "../../rules/content/read.js";
import { shownParts } from "../../rules/content/text.js";
import type { CheckOptions, Report } from "../report/report.js";
import { type FileMatching, matchFiles, type ReportedFile } from "../report/files.js";
import { parseExpectedKey } from "../../rules/evidence/fingerprint.js";
import { explainProblem, repairNotes, technicalText } from "../report/wording.js";
import { approvalOf, type VerifiedApproval } from "./approval.js";
import { type Doubted, findingsOf, standingOf } from "./findings.js";
import { partyFirst, partyText, requestText } from "./names.js";
import { readReceipt, type Receipt, type ReceiptProblem, Refusal } from "./read.js";

/** Something that the asker or the decider wrote. Show it inside a frame, so that it cannot pose as a part of the report. */
export interface Quotation {
  /** Such as "Request" or "File 1". */
  readonly label: string;
  /** `data` is JSON, and `file` is a sentence about a file. */
  readonly kind: "text" | "data" | "file";
  /** Its hidden characters are marked. */
  readonly text: string;
  /** For a file, how it compares with the supplied ones. */
  readonly file?: ReportedFile | undefined;
}

/** The report on a receipt. Its headline says who decided what for whom. It has no `messages` and no `result`. */
export interface ReceiptReport extends Report {
  /** `undefined` if the check failed. The verdict says that the file is valid, and only `approval.decision` says what was decided. */
  readonly approval: VerifiedApproval | undefined;
  /** Whether the asker reports another result, or the decision was late and the asker does not confirm it. */
  readonly isDisputed: boolean;
  /** The request's text, input, files and key, and the reason of a rejection. Empty if the check failed. */
  readonly quotations: readonly Quotation[];
}

/** Indentation can multiply the length of nested JSON. */
const INDENTED_LENGTH_MAX = 2_000;

/** The problems that an export does not have, or words differently. */
const PROBLEMS = {
  malformed: [
    "This file cannot be read as a receipt",
    "It is another kind of file, or it was damaged. Wrapping its lines or adding text to it is enough to damage it.",
  ],
  cut: ["This receipt is cut short", "A download may have stopped early, or somebody removed its last lines."],
  mismatched: [
    "The parts of this receipt do not belong together",
    "They are signed, but they are not one request, the other side's decision on it, and the asker's outcome.",
  ],
  "foreign-user": [
    "This receipt names the wrong user",
    "The server did not register either side as a device of the user whom the file names.",
  ],
} as const satisfies Partial<Record<ReceiptProblem, readonly [headline: string, summary: string]>>;

const LIMITS = [
  "Other messages, such as a withdrawal, and what the user's other devices decided. That this decision counted is only the asker's word.",
  "Who held the device, or whether it was retired. Anybody with the user's login can register a device, and so can the server's operator. So a receipt proves nothing for the operator against a user.",
  "That the name is the one you have in mind. Compare it letter by letter: “rn” can look like “m”.",
  "What the device showed, or that anybody read the request or opened its files.",
  "That the asker did what was approved, or did it only once.",
];

function explainRefusal({ problem, line, reason }: Refusal) {
  const technical = technicalText(line, reason);
  if (problem !== "malformed" && problem !== "cut" && problem !== "mismatched" && problem !== "foreign-user")
    return { ...explainProblem(problem), technical };
  const [headline, summary] = PROBLEMS[problem];
  return { ...explainProblem("malformed"), headline, summary, technical };
}

/** The headline has room for one doubt: the server, else a finding that speaks against the receipt, else the first. */
function headlineOf({ asker, decider, request, decision }: Receipt, findings: readonly Doubted[]): string {
  const weak = findings.filter(({ support }) => support !== "full");
  const server = weak.find(({ topic }) => topic === "server");
  const worst = server ?? weak.find(({ topic, support }) => support === "none" && topic !== "time") ?? weak[0];
  // Without the server's key, anybody could have written this sentence.
  const who = server ? `This file says that ${partyText(decider)}` : partyFirst(decider);
  const what = findings.some(({ topic }) => topic === "wording") ? "the request below" : requestText(request.text);
  return `${who} ${decision.outcome} ${what} for ${partyText(asker)}${worst ? `, but ${worst.doubt}` : ""}`;
}

function quotationsOf({ request, decision }: Receipt, { files }: FileMatching): Quotation[] {
  const { text, input, key, post } = request;
  const fileParts = shownParts(readContent(post.content)).filter(({ kind }) => kind === "file");
  const indent = JSON.stringify(input ?? null, null, 2).length <= INDENTED_LENGTH_MAX ? 2 : 0;
  const quotations: (Quotation | false)[] = [
    { label: "Request", kind: "text", text: markHidden(text) },
    input !== undefined && { label: "Input", kind: "data", text: markedJson(input, indent) },
    ...fileParts.map(({ text }, at) => ({ label: `File ${at + 1}`, kind: "file", text, file: files[at] }) as const),
    // The key has room for a sentence, and must not read as a part of what was approved.
    { label: "Asker's reference, which apps do not show", kind: "text", text: markHidden(key) },
    decision.reason !== undefined && { label: "Reason for rejecting", kind: "text", text: markHidden(decision.reason) },
  ];
  return quotations.filter((quotation) => quotation !== false);
}

/**
 * See `checkFile`, which has checked the options.
 *
 * @internal
 */
export async function checkReceipt(
  file: Blob,
  { key, files = [], signal, wasm }: CheckOptions,
): Promise<ReceiptReport> {
  signal?.throwIfAborted();
  const expected = key === undefined ? undefined : (await parseExpectedKey(key)).fingerprint;
  const verifying = { ...(signal && { signal }), ...(wasm && { wasm }) };
  const { receipt, fingerprint, repairs } = await readReceipt(file, expected, verifying);
  const common = { needsKey: false, fingerprint, result: undefined, notes: repairNotes(repairs) };
  if (receipt instanceof Refusal) {
    const nothing = { approval: undefined, isDisputed: false, quotations: [] };
    return { verdict: "failed", ...explainRefusal(receipt), ...common, ...nothing };
  }
  const matching = await matchFiles([receipt.request.post], files, signal);
  const doubted = findingsOf(receipt, matching, expected !== undefined);
  const findings = doubted.map(({ doubt: _, ...finding }) => finding);
  const supported = findings.every(({ support }) => support === "full") ? "verified" : "partial";
  return {
    verdict: expected === undefined ? "intact" : supported,
    headline: headlineOf(receipt, doubted),
    summary:
      expected === undefined
        ? "The signatures are valid. Compare the fingerprint, a short code that identifies the server. Until then, anybody could have made this file."
        : "The signatures are valid, and come from the server that you expected. A receipt does not show other messages, such as a withdrawal.",
    ...common,
    approval: approvalOf(receipt, matching, findings),
    isDisputed: ["contradicted", "late"].includes(standingOf(receipt)),
    quotations: quotationsOf(receipt, matching),
    messages: [],
    files: matching.files,
    findings,
    limits: LIMITS,
  };
}
