/** Verifies a thread's export with the wasm module, and builds its report. Start at `checkThread`. The rules are in `rules/messages/`. */
import { type ExportProblem, loadCore, verify } from "../../endpoint/verify.js";
import { DISGUISE_TEXTS, disguisesIn } from "../../rules/content/disguised_text.js";
import { markHidden } from "../../rules/content/hidden.js";
import { readFiles } from "../../rules/content/read.js";
import { isoTime, type Party } from "../../rules/content/statement.js";
import { timeText } from "../../rules/content/text.js";
import { ConclaveError } from "../../rules/errors.js";
import { fingerprintOf, parseExpectedKey } from "../../rules/evidence/fingerprint.js";
import {
  THREAD_FILE_BYTES_MAX,
  ThreadFault,
  ThreadFile,
  type ThreadProblem,
  type VerifiedThread,
  type Verifiers,
} from "../../rules/messages/file.js";
import { type Doubt, doubtsOf, type ThreadWarning } from "../../rules/messages/verdict.js";
import { abortable } from "../../rules/util/abort.js";
import { partiesText, quoted } from "../receipt/names.js";
import type { Quotation } from "../receipt/report.js";
import { type FileMatching, filesFinding, matchFiles } from "../report/files.js";
import { type Finding, serverFinding, timeFinding } from "../report/findings.js";
import { type CheckOptions, type Report, verdictOf } from "../report/report.js";
import { restore } from "../report/restore.js";
import { explainProblem, repairRemarks, trustText, WRONG_FILE } from "../report/wording.js";
import { gapsOf, sinceOf, threadFindings, threadMessages } from "./thread_findings.js";

/** The report on a thread's export. It has no `result`. */
export interface ThreadReport extends Report {
  /** `undefined` if the check failed. */
  readonly thread:
    | {
        readonly members: readonly Party[];
        /** As it was signed. Show it with `markHidden`. */
        readonly subject: string | null;
        /** Sorted. The findings also warn of misleading text and of files. */
        readonly warnings: readonly ThreadWarning[];
        /** The Registry's time: RFC 3339, in UTC. */
        readonly existedBefore: string | undefined;
      }
    | undefined;
  /** The subject, if the summary cannot quote it safely. */
  readonly quotations: readonly Quotation[];
}

/** For each failed step of `docs/thread-format.md`: whose words explain it, or its own headline, and the reason. */
const PROBLEMS: Record<ThreadProblem, readonly [ExportProblem | { readonly headline: string }, string]> = {
  "too-large": [{ headline: "This file is too large for this checker" }, "It has more than 128 MiB"],
  malformed: ["malformed", "The line does not have a form that can stand here"],
  "newer-format": ["newer-format", "The header has a later version"],
  "other-registry": ["other-registry", "The header names another key"],
  rotation: ["altered", "A later key of the server is not signed by an earlier one"],
  card: ["altered", "The server did not sign the author's card"],
  signature: ["altered", "The message is not signed with the key of its card"],
  signer: ["altered", "The card does not stand for the author's name"],
  body: ["altered", "The author signed other words"],
  "other-thread": [{ headline: "A part of this file does not belong to it" }, "A line is not from this thread"],
  repeated: [{ headline: "A part of this file is repeated" }, "A message or a member's word is there twice"],
  order: ["out-of-order", "The line is not in its place"],
  record: ["altered", "The record is not certified by two devices"],
  stranger: [{ headline: "A part of this file does not belong to it" }, "Somebody who is no member signed a record"],
  cut: ["cut", "The line or its end is missing"],
  timestamp: ["foreign-timestamp", "The server did not date these lines"],
};

const LIMITS = [
  "What was said later, or under another subject, or with other members. Those threads are not in this file.",
  "That no device had a further message. One device of each member confirms, and a last message may not have reached any of them.",
  "That a quorum agreed on the order, or when a message was written. Both are only its author's signed word.",
  "Who held a device. Anybody with a user's login can register one, and so can the server's operator.",
  "That a message is true, or that the others read it or agree with it. Their software confirms automatically.",
];

/** The end of the headline, for the first of these findings that the file does not fully support. */
const DOUBTS: readonly (readonly [Finding["topic"], string])[] = [
  ["devices", "a message may be from a retired device"],
  ["order", "messages crossed"],
  ["wording", "the text may mislead"],
  ["time", "the file has no date"],
  ["files", "the attached files are not confirmed"],
];

function headlineOf(thread: VerifiedThread, doubts: readonly Doubt[], findings: readonly Finding[]): string {
  const weak = findings.filter(({ support }) => support !== "full").map(({ topic }) => topic);
  const [[gap], since] = [gapsOf(doubts), sinceOf(thread)];
  if (weak.includes("server")) return "The signatures are valid, but the server is not checked yet";
  if (gap !== undefined) return `The signatures are valid, but messages may be missing: ${gap}`;
  const [topic, doubt] = DOUBTS.find(([topic]) => weak.includes(topic)) ?? [];
  const crossings = doubts.reduce((sum, { warning, without }) => sum + (warning === "crossed" ? without || 1 : 0), 0);
  const count = topic === "order" ? (crossings === 1 ? "two " : "some ") : "";
  // Without a date, the confirmations may be of any age.
  const start = weak.includes("time")
    ? "The signatures are valid"
    : `The members confirm that nothing is missing${since > 0 ? ` since ${timeText(since)}` : ""}`;
  return doubt === undefined ? start : `${start}, but ${count}${doubt}`;
}

function reportOf(thread: VerifiedThread, matching: FileMatching, isKeyTrusted: boolean) {
  const [{ members, subject, timestamp }, doubts] = [thread, doubtsOf(thread)];
  const existedBefore = timestamp === undefined ? undefined : isoTime(timestamp).replace(".000", "");
  const messages = threadMessages(thread, doubts);
  const disguises = disguisesIn(subject).map((disguise) => `The subject has ${DISGUISE_TEXTS[disguise]}`);
  const findings = [
    ...threadFindings(thread, doubts, messages, disguises),
    ...filesFinding(matching),
    timeFinding({ existedBefore }),
    serverFinding(isKeyTrusted),
  ];
  const about = subject === null ? "without a subject" : `about ${quoted(subject) ?? "the subject below"}`;
  const count = `${messages.length} ${messages.length === 1 ? "message" : "messages"}`;
  const contents = `The file has ${count} of the thread of ${partiesText(members)} ${about}. Other subjects are not in it.`;
  const end = findings.find(({ topic, support }) => topic === "completeness" && support === "full");
  const isFramed = subject !== null && quoted(subject) === undefined;
  return {
    verdict: verdictOf({ findings }, matching, isKeyTrusted),
    headline:
      matching.strays.length > 0 ? `The signatures are valid, but ${WRONG_FILE}` : headlineOf(thread, doubts, findings),
    summary: [contents, isKeyTrusted && end && `${end.answer}.`, trustText(isKeyTrusted)].filter(Boolean).join(" "),
    thread: { members, subject, warnings: [...new Set(doubts.map(({ warning }) => warning))].sort(), existedBefore },
    quotations: isFramed
      ? [{ label: "Subject", kind: "text", text: markHidden(subject), value: subject } as const]
      : [],
    messages,
    files: matching.files,
    findings,
    limits: LIMITS,
  };
}

async function verifiersOf({ signal, wasm, onProgress }: CheckOptions): Promise<Verifiers> {
  return {
    isSigned: (await abortable(loadCore(wasm), signal)).is_signed,
    async excerpt(lines, key) {
      const result = await verify(lines, key, { excerpt: true, wasm }).catch((error: unknown) => {
        // Expected: the file's own key is unusable, which is the file's fault.
        if (!(error instanceof ConclaveError && error.code === "invalid-options")) throw error;
      });
      return result?.verified ? result : undefined;
    },
    onMessage(posts, bytes) {
      signal?.throwIfAborted();
      onProgress?.({ lines: posts + 1, posts, bytes });
    },
  };
}

/**
 * See `checkFile`, which has checked the options.
 *
 * @internal
 */
export async function checkThread(file: Blob, options: CheckOptions): Promise<ThreadReport> {
  const { key, files = [], signal } = options;
  signal?.throwIfAborted();
  const expected = key === undefined ? undefined : (await parseExpectedKey(key)).fingerprint;
  const [{ read, repairs }, common] = [await restore(file), { needsKey: false, result: undefined }];
  let fingerprint: string | undefined;
  try {
    if (file.size > THREAD_FILE_BYTES_MAX) throw new ThreadFault("too-large", 1);
    const lines = new ThreadFile(new Uint8Array(await abortable(new Response(read()).arrayBuffer(), signal)));
    fingerprint = await fingerprintOf(lines.key);
    if ((expected ?? fingerprint) !== fingerprint) throw new ThreadFault("other-registry", 1);
    const thread = await lines.verify(await verifiersOf(options));
    const named = thread.signed.map(({ content }) => readFiles(content));
    const report = reportOf(thread, await matchFiles(named, files, signal), expected !== undefined);
    return { ...report, ...common, remarks: repairRemarks(repairs), fingerprint };
  } catch (error) {
    if (!(error instanceof ThreadFault)) throw error;
    const [[words, reason], advice] = [PROBLEMS[error.problem], " Do not rely on this file."];
    const explanation =
      typeof words === "string"
        ? explainProblem(words, advice)
        : { ...explainProblem("malformed"), ...words, summary: `${reason}.${advice}` };
    const technical = `${error.problem}: Line ${error.line}: ${reason}`;
    return { verdict: "failed", ...explanation, technical, ...common, fingerprint, thread: undefined, quotations: [] };
  }
}
