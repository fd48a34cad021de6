/**
 * Explains the result of verifying an export in everyday English, for a reader who knows nothing about Conclave. In
 * this wording, the Registry is "the server" and a post is a "message". Start at `explainExport`.
 */
import type { ExportProblem, ExportVerification, VerifiedExport } from "./verify.js";
import { hasStrippedInvisibles } from "../rules/display/display.js";
import { registrationText, deviceScopeCaveat, userIdRemarks } from "./devices_finding.js";
import { findingConcerns, concernsText } from "./concern_ranking.js";
import { type FileMatchResult, type ReportedFile, emptyFileMatching } from "./attachment_matching.js";
import type { Concern, Finding } from "./finding_types.js";
import { buildFindings } from "./build_findings.js";
import { withCountedSignatures } from "./inactive_signers.js";
import { retirementTexts } from "./signer_states.js";
import { cautionText, completenessText, signedByText } from "./report_headline.js";
import { type ReportedMessage, buildReportMessages } from "./report_messages.js";
import { formatNames } from "./member_names.js";
import { PADDING_MAX, type RepairKind } from "./repair_export_file.js";
import { severityOf } from "./severity.js";

/** The result of checking an export, in plain English. The wording may change between releases. */
export interface Explanation {
  /** What the file proves, or why it is not valid. Show it in the verdict's colour, together with `advice`. */
  readonly headline: string;
  /** One or two lines that say whether the file is complete, and what to do or read before relying on it. */
  readonly advice: readonly string[];
  /**
   * One short line that says who vouches for the members' names. Show it between `advice` and the messages, whatever
   * the verdict's colour. Absent if the check failed.
   */
  readonly caveat?: string;
  /** A longer explanation, which can follow the messages. If the check failed, it explains why. */
  readonly summary: string;
  /**
   * The number of the invalid line and the verifier's reason for rejecting it. This can quote the file, so display it
   * separately from the summary.
   */
  readonly failureDetail?: string;
  /**
   * Sentences that qualify the summary without weakening the verdict, such as a remark that harmless damage was
   * repaired.
   */
  readonly remarks: readonly string[];
  /** The verified posts. If the check failed, only the posts before the invalid line. */
  readonly messages: readonly ReportedMessage[];
  /** The files attached to the posts. Empty if the check failed. */
  readonly files: readonly ReportedFile[];
  /** The answers to the report's questions about the file, most serious first. Empty if the check failed. */
  readonly findings: readonly Finding[];
  /** What even a valid file does not prove. Empty if the check failed. */
  readonly limits: readonly string[];
}

/**
 * The length to which the verifier's reason for rejecting a line is truncated, because the reason can quote the file.
 */
const REASON_LENGTH_MAX = 160;

const REJECTION = "Do not rely on this file. Ask the sender for the original, or ask another member for their export.";

/** The headline, summary and advice for each verification problem. The advice defaults to `REJECTION`. */
const PROBLEMS: Record<ExportProblem | "padded", readonly [headline: string, summary: string, advice?: string]> = {
  malformed: [
    "This file cannot be read as a conversation",
    "It is a different kind of file, or it has been damaged. Even adding line breaks or text is enough to damage it.",
  ],
  padded: [
    "This file contains too much blank space",
    `An export has no blank lines and no spaces around its lines. The check ignores up to ${PADDING_MAX.base} of them, plus ${PADDING_MAX.perLine} for each line with content.`,
  ],
  "older-format": [
    "This file is too old for this checker",
    "It is in a format that Conclave no longer reads, or has been altered to look that way.",
    "Ask for a new export.",
  ],
  "newer-format": [
    "This file is too new for this checker",
    "It is in a newer format, or has been altered to look that way.",
    "Check it with a newer release of Conclave.",
  ],
  "other-registry": [
    "The server does not match",
    "The names in this file were not issued by the server you expected. The file comes from a different server, or is forged.",
    "Check the fingerprint for typing mistakes. If it is correct, do not rely on this file.",
  ],
  cut: [
    "This file has been cut short",
    "Its ending is missing, so messages may be missing too. The download may have been interrupted, or someone may have removed the last lines.",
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
    "This file's timestamp does not belong to it",
    "A timestamp was changed or copied from another file, or the file was changed after the server timestamped it.",
  ],
  "out-of-order": ["Parts of this file were removed or moved", "One line does not follow from the line before it."],
  altered: ["This file was changed", "Its content does not match what was signed."],
};

const CAVEAT = "Only the server vouches for the names.";

const LIMITS = [
  "Who is behind a name. One party can use several names. A name belongs to whichever person or program holds its key, and the server's operator can issue any name.",
  "That a message is true, or that the others read it or agree with it. Their software signs and stores messages automatically.",
  "When each message was written. A message's date is only its author's claim.",
  "That no key was stolen. A file cannot show whether a device was retired after the file was timestamped.",
  "What was said later, or in other conversations.",
];

const REPAIRS: Record<RepairKind, string> = {
  encoding: "a different text encoding",
  "line-ends": "changed line endings",
  "empty-lines": "added empty lines",
  spaces: "spaces around lines",
};

const TIDIED =
  "Invisible characters that are common in pasted text, such as soft hyphens, are not shown. They do not change how a word reads, but software may not have recognised a word that contains one.";

function repairRemarks(repairs: Iterable<RepairKind>): string[] {
  const undone = Array.from(repairs, (repair) => REPAIRS[repair]).join(", ");
  return undone === "" ? [] : [`The file had harmless damage (${undone}), which was repaired before the check.`];
}

/** Returns the last sentence of a valid file's summary. */
const serverKeyTrustText = (isKeyTrusted: boolean): string =>
  isKeyTrusted
    ? "The file comes from the server you expected."
    : "The fingerprint is a short code that identifies the server.";

function buildAdvice(
  result: VerifiedExport,
  messages: readonly ReportedMessage[],
  concerns: readonly Concern[],
): string[] {
  if (concerns.includes("wrong-file")) return ["Do not rely on the supplied file. Ask the sender for the original."];
  if (concerns.includes("unchecked-server"))
    return ["Compare the server's fingerprint. Until you do, assume that anyone could have made this file."];
  const caution = cautionText(
    messages,
    concerns.filter((concern) => severityOf([concern]) === "warning"),
  );
  return [
    [...retirementTexts(result), completenessText(result)].join(" "),
    ...(caution === undefined ? [] : [caution]),
  ];
}

function formatFailureDetail(line: number, reason: string): string {
  return `Line ${line}: ${reason.slice(0, REASON_LENGTH_MAX).replace(/[^ -~]/g, "?")}`;
}

/** Empty values for the fields of an `Explanation` that are filled in only once a file has been verified. */
const UNCHECKED = { remarks: [], messages: [], files: [], findings: [], limits: [] };

/** Explains why a file is not valid. */
export function explainProblem(problem: keyof typeof PROBLEMS): Explanation {
  const [headline, summary, advice = REJECTION] = PROBLEMS[problem];
  return { headline, advice: [advice], summary, ...UNCHECKED };
}

export function explainMissingKey(): Explanation {
  return {
    headline: "This file cannot be checked without a key",
    advice: ["Ask for a new export, or get the server's full key from a member you trust."],
    summary:
      "It does not say which server it comes from, because it is a bare history or an old proof of one message, or its first line was removed. A fingerprint is not enough to check it.",
    ...UNCHECKED,
  };
}

export function explainExport(
  verification: ExportVerification,
  isKeyTrusted: boolean,
  repairs: Iterable<RepairKind> = [],
  matching: FileMatchResult = emptyFileMatching(verification.posts),
): Explanation {
  const result = withCountedSignatures(verification);
  const messages = buildReportMessages(result, matching.files);
  const remarks = repairRemarks(repairs);
  if (!result.signaturesValid) {
    const failureDetail = formatFailureDetail(result.line, result.reason);
    return { ...explainProblem(result.problem), failureDetail, remarks, messages };
  }
  const { posts, members } = result;
  const findings = buildFindings(result, messages, matching, isKeyTrusted);
  const contents = `The file contains ${posts.length} ${posts.length === 1 ? "message" : "messages"} between ${formatNames(members, members)}.`;
  return {
    headline: signedByText(result, isKeyTrusted) + concernsText(findings, result),
    advice: buildAdvice(result, messages, findings.flatMap(findingConcerns)),
    caveat: CAVEAT,
    summary: [contents, registrationText(members), deviceScopeCaveat(members), serverKeyTrustText(isKeyTrusted)]
      .filter(Boolean)
      .join(" "),
    remarks: [
      ...userIdRemarks(members),
      ...(posts.some(({ content }) => hasStrippedInvisibles(content)) ? [TIDIED] : []),
      ...remarks,
    ],
    messages,
    files: matching.files,
    findings,
    limits: LIMITS,
  };
}
