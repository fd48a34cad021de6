/**
 * The reader of a report knows nothing of Conclave. So this file puts the result of an export's verification into everyday English, in
 * which the Registry is "the server" and a post is a "message". Start at `explainExport`.
 */
import type { ExportProblem, ExportVerification } from "./verify.js";
import { isTidied } from "../rules/display/display.js";
import { identityText, scopeText } from "./devices.js";
import { doubtsText } from "./doubts.js";
import { type FileMatching, type ReportedFile, withoutFiles } from "./files.js";
import type { Finding } from "./finding.js";
import { findingsOf } from "./findings.js";
import { provenText } from "./headline.js";
import { type ReportedMessage, reportMessages } from "./messages.js";
import { namesText } from "./names.js";
import type { Repair } from "./restore.js";

/** A result in plain English. The wording may change between releases. */
export interface Explanation {
  readonly headline: string;
  readonly summary: string;
  /** The invalid line and the verifier's reason. It can quote the file, so keep it apart from the summary. */
  readonly technical?: string;
  /** Sentences that qualify the summary without weakening the verdict, such as damage that was undone. */
  readonly remarks: readonly string[];
  /** The verified posts. If the check failed, those before the problem. */
  readonly messages: readonly ReportedMessage[];
  /** The files that the posts name. Empty if the check failed. */
  readonly files: readonly ReportedFile[];
  /** The gravest first. Empty if the check failed. */
  readonly findings: readonly Finding[];
  /** What even a valid file does not prove. Empty if the check failed. */
  readonly limits: readonly string[];
}

/** A verifier's reason can quote the file, so it is shortened to this many characters. */
const REASON_LENGTH_MAX = 160;

const PROBLEMS: Record<ExportProblem, readonly [headline: string, summary: string]> = {
  malformed: [
    "This file cannot be read as a conversation",
    "It is another kind of file, or it was damaged. Wrapping its lines or adding text to it is enough to damage it.",
  ],
  "older-format": [
    "This file is too old for this checker",
    "It is in a format that Conclave no longer reads, or was changed to look so. Ask for a new export.",
  ],
  "newer-format": ["This file is too new for this checker", "Check it with a newer release of Conclave."],
  "other-registry": [
    "The server does not match",
    "The names in this file were not issued with the expected server key. Check for a typing mistake. Otherwise the file comes from another server, or is forged.",
  ],
  cut: [
    "This file is cut short",
    "Its ending is missing, so messages may be missing too. A download may have stopped early, or somebody removed the last lines.",
  ],
  "posts-removed": [
    "Messages were removed from this file",
    "A member signed for more messages than the file contains.",
  ],
  "foreign-ending": [
    "This file's ending does not belong to it",
    "The statement that the conversation ends here was changed, or copied from another file.",
  ],
  "foreign-timestamp": [
    "This file's date does not belong to it",
    "The date was changed or copied from another file, or the file was changed after the server dated it.",
  ],
  "out-of-order": ["Parts of this file were removed or moved", "One line does not follow from the line before it."],
  altered: ["This file was changed", "Its content does not match what was signed."],
};

const LIMITS = [
  "Who is behind a name. One party can have several. A name belongs to the person or program that has its key, and the server's operator can issue any name.",
  "That a message is true, or that the others read it or agree with it. Their software signs and stores messages automatically.",
  "When each message was written. A time beside a message is only its author's word.",
  "That no key was stolen. A file cannot show that a device was retired after its date.",
  "What was said later, or in other conversations.",
];

const REPAIRS: Record<Repair, string> = {
  encoding: "another text encoding",
  "line-ends": "changed line ends",
  "empty-lines": "added empty lines",
  spaces: "spaces around lines",
};

const NO_CONTEXT =
  "Some messages do not say what they follow. For those, the order does not show what their author had seen.";

const TIDIED =
  "Soft hyphens and the like, as in pasted text, are not shown. They change no word for a reader, but a program may not have recognized such a word.";

function repairRemarks(repairs: Iterable<Repair>): string[] {
  const undone = Array.from(repairs, (repair) => REPAIRS[repair]).join(", ");
  return undone === "" ? [] : [`Harmless damage was undone first (${undone}), and the restored file was checked.`];
}

/** The last sentence of a valid file's summary. */
const trustText = (isKeyTrusted: boolean): string =>
  isKeyTrusted
    ? "The file comes from the server that you expected."
    : "Compare the fingerprint, a short code that identifies the server. Until then, anybody could have made this file.";

function technicalText(line: number, reason: string): string {
  return `Line ${line}: ${reason.slice(0, REASON_LENGTH_MAX).replace(/[^ -~]/g, "?")}`;
}

/** Explains why a file is not valid. `advice` is appended to the summary. */
export function explainProblem(problem: ExportProblem, advice = ""): Explanation {
  const [headline, summary] = PROBLEMS[problem];
  return { headline, summary: summary + advice, remarks: [], messages: [], files: [], findings: [], limits: [] };
}

export function explainMissingKey(): Explanation {
  const summary =
    "It does not name its server: it is a bare history or an excerpt, or its first line was removed. Ask for a new export, or get the server's whole key from a member that you trust. A fingerprint is not enough.";
  return {
    headline: "This file cannot be checked without a key",
    summary,
    remarks: [],
    messages: [],
    files: [],
    findings: [],
    limits: [],
  };
}

export function explainExport(
  result: ExportVerification,
  isKeyTrusted: boolean,
  repairs: Iterable<Repair> = [],
  matching: FileMatching = withoutFiles(result.posts),
): Explanation {
  const messages = reportMessages(result);
  const remarks = repairRemarks(repairs);
  if (!result.verified) {
    const technical = technicalText(result.line, result.reason);
    return { ...explainProblem(result.problem, " Do not rely on this file."), technical, remarks, messages };
  }
  const { posts, members } = result;
  const findings = findingsOf(result, messages, matching, isKeyTrusted);
  const contents = `The file has ${posts.length} ${posts.length === 1 ? "message" : "messages"} between ${namesText(members, members)}.`;
  // An old file is as valid as a new one, so its date belongs beside the verdict.
  const end = findings.find(({ topic, support }) => topic === "completeness" && support === "full");
  return {
    headline: provenText(result, isKeyTrusted) + doubtsText(findings, result),
    summary: [
      identityText(members),
      contents,
      scopeText(members),
      isKeyTrusted && end && `${end.answer}.`,
      trustText(isKeyTrusted),
    ]
      .filter(Boolean)
      .join(" "),
    remarks: [
      ...(messages.some(({ written }) => written === undefined) ? [NO_CONTEXT] : []),
      ...(posts.some(({ content }) => isTidied(content)) ? [TIDIED] : []),
      ...remarks,
    ],
    messages,
    files: matching.files,
    findings,
    limits: LIMITS,
  };
}
