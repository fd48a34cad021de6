/** Puts a verification into words. The reader knows nothing of Conclave, so the Registry is "the server" and a post is a "message". */
import type { AgentAddress } from "../types.js";
import type { ExportProblem, ExportVerification, VerifiedExport } from "../verify.js";

/** The answer to one question about a valid file. */
export interface Finding {
  readonly topic: "content" | "completeness" | "time" | "server";
  /** How well the file supports the answer. */
  readonly support: "full" | "partial" | "none";
  readonly question: string;
  /** A few words, without a full stop. */
  readonly answer: string;
  /** Whole sentences. */
  readonly details: readonly string[];
}

/** A result in plain English. The wording may change between releases. */
export interface Explanation {
  readonly headline: string;
  readonly summary: string;
  /** The invalid line and the verifier's reason. It can quote the file, so keep it apart from the summary. */
  readonly technical?: string;
  /** Empty if the check failed. */
  readonly findings: readonly Finding[];
  /** What even a valid file does not prove. Empty if the check failed. */
  readonly limits: readonly string[];
}

/** How far a member's time may be from the file's date before the report warns. */
const TIME_GAP_MS_MAX = 300_000;

/** A verifier's reason can quote the file, so it is shortened to this many characters. */
const REASON_LENGTH_MAX = 160;

const PROBLEMS: Record<ExportProblem, readonly [headline: string, summary: string]> = {
  malformed: [
    "This file cannot be read as a conversation",
    "It is another kind of file, or it was damaged. Saving it in an editor is enough to damage it.",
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
  "Who is behind a name. A name belongs to the person or program that has its key, and the server's operator can issue any name.",
  "That a message is true, or that the others read it or agree with it. Their software signs and stores messages automatically.",
  "When each message was written. Messages have an order, but no time.",
  "What was said later, or in other conversations.",
];

/** Formats agents as "ann, bob and eve". */
export function namesText(agents: readonly { readonly agent: AgentAddress }[]): string {
  const names = agents.map(({ agent }) => agent.slice("agent:".length)).sort();
  return [names.slice(0, -1).join(", "), names.at(-1)].filter(Boolean).join(" and ");
}

/** Formats an RFC 3339 time as "21 October 2026, 12:00:00 UTC", so that readers in all time zones see the same. */
export function timeText(time: string): string {
  const date = new Date(time);
  return `${date.toLocaleDateString("en-GB", { dateStyle: "long", timeZone: "UTC" })}, ${date.toISOString().slice(11, 19)} UTC`;
}

export function explainProblem(problem: ExportProblem, advice = ""): Explanation {
  const [headline, summary] = PROBLEMS[problem];
  return { headline, summary: summary + advice, findings: [], limits: [] };
}

export function explainMissingKey(): Explanation {
  const summary =
    "It does not name its server: it is an older export or an excerpt, or its first line was removed. Ask for a new export, or get the server's whole key from a member that you trust. A fingerprint is not enough.";
  return { headline: "This file cannot be checked without a key", summary, findings: [], limits: [] };
}

export function explain(result: ExportVerification, isKeyTrusted: boolean): Explanation {
  if (!result.verified) {
    const reason = result.reason.slice(0, REASON_LENGTH_MAX).replace(/[^ -~]/g, "?");
    return {
      ...explainProblem(result.problem, " Do not rely on this file."),
      technical: `Line ${result.line}: ${reason}`,
    };
  }
  const { posts, members, complete } = result;
  const doubt =
    complete.length === 0 ? ", but messages may be missing" : isKeyTrusted ? "" : ", but the server is not checked yet";
  const headline = `The signatures are valid${doubt}`;
  const contents = `The file has ${posts.length} ${posts.length === 1 ? "message" : "messages"} between ${namesText(members)}.`;
  const step = isKeyTrusted
    ? "It comes from the server that you expected."
    : "One step is left: compare the fingerprint, a short code that identifies the server. Until then, anybody could have made this file.";
  return {
    headline,
    summary: `${contents} ${step}`,
    findings: [CONTENT, completeness(result), time(result), server(isKeyTrusted)],
    limits: LIMITS,
  };
}

const CONTENT: Finding = {
  topic: "content",
  support: "full",
  question: "Are the messages unchanged?",
  answer: "Yes",
  details: [
    "Each is exactly as its author signed it. None was added, removed or moved between the first and the last.",
  ],
};

function completeness({ complete, members, posts, fromFirstPost, existedBefore }: VerifiedExport): Finding {
  const asked = { topic: "completeness", question: "Is it the whole conversation?" } as const;
  if (!fromFirstPost)
    return {
      ...asked,
      support: "none",
      answer: "No, it is an excerpt",
      details: ["Earlier messages are left out, and later ones may be. Numbers count from the start of the excerpt."],
    };
  const [exporter] = complete;
  if (exporter === undefined) {
    const details = [
      "Nobody signed where this file ends. Older exports look like this. So does a file from which somebody removed the header, the ending and the last messages.",
    ];
    return { ...asked, support: "none", answer: "Not proven", details };
  }
  const current = complete.filter((word) => word.posts === posts.length);
  const silent = members.filter(({ agent }) => !complete.some((word) => word.agent === agent));
  const fileMs = Date.parse(existedBefore ?? exporter.time);
  const postdated = complete.filter((word) => Date.parse(word.time) - fileMs > TIME_GAP_MS_MAX);
  // An exporter can put old confirmations under a new date, to hide what was said in between.
  const stale = complete.filter((word) => fileMs - Date.parse(word.time) > TIME_GAP_MS_MAX);
  const details = complete.map(
    (word) =>
      `${namesText([word])}${word.isExporter ? ", who made the file," : ""} says it had nothing after message ${word.posts} on ${timeText(word.time)}.`,
  );
  details.push("Each member gives the time by its own clock.");
  if (postdated.length > 0)
    details.push(`Do not rely on the time given by ${namesText(postdated)}: it is later than the file's date.`);
  if (stale.length > 0)
    details.push(`The word of ${namesText(stale)} is older than the file's date. More may have been said in between.`);
  if (silent.length > 0)
    details.push(
      `There is no confirmation from ${namesText(silent)}. A member may have been offline, not asked, or left out because it has more messages.`,
    );
  const isEveryone = current.length === members.length;
  const [earliest = exporter.time] = current.map((word) => word.time).sort();
  const answer = `Complete up to message ${posts.length} as of ${timeText(earliest)}, by the word of ${isEveryone ? "all members" : `${namesText(current)} only`}`;
  return {
    ...asked,
    support: isEveryone && postdated.length + stale.length === 0 ? "full" : "partial",
    answer,
    details,
  };
}

function time({ existedBefore }: VerifiedExport): Finding {
  const asked = { topic: "time", question: "When did it exist?" } as const;
  return existedBefore === undefined
    ? {
        ...asked,
        support: "none",
        answer: "Not proven",
        details: ["The server did not date this file, or somebody removed the date."],
      }
    : {
        ...asked,
        support: "full",
        answer: `Before ${timeText(existedBefore)}, by the server's clock`,
        details: [
          "The server is not a member, and dated the file without seeing its content. You trust its operator for this date.",
        ],
      };
}

function server(isKeyTrusted: boolean): Finding {
  const asked = { topic: "server", question: "Is it from the right server?" } as const;
  return isKeyTrusted
    ? {
        ...asked,
        support: "full",
        answer: "Yes, it matches the key or fingerprint that you gave",
        details: ["That counts only if you did not take it from this file or from its sender."],
      }
    : {
        ...asked,
        support: "none",
        answer: "Not checked yet",
        details: [
          "The names and the date rest on the server, and a forger can run a server too. Get the real server's fingerprint from its operator or from another member, not from the sender of this file.",
        ],
      };
}
