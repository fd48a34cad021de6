/** Answers a reader's questions about a valid receipt, and says how well its signatures support each answer. Start at `findingsOf`. */
import { readContent } from "../../rules/content/read.js";
import { timeText } from "../../rules/content/text.js";
import { disguisesOf } from "../report/disguises.js";
import type { FileMatching } from "../report/files.js";
import { type Finding, serverFinding, timeFinding } from "../report/findings.js";
import { TIME_GAP_MS_MAX } from "../report/messages.js";
import { isUnusual, lookalikes } from "../report/names.js";
import { partyFirst, partyText } from "./names.js";
import type { Party, Receipt } from "./read.js";

/** A finding, and the words that follow "but" in the headline unless it has full support. */
export interface Doubted extends Finding {
  readonly doubt: string;
}

/**
 * Whether a decision counted.
 *
 * - `confirmed`: the asker says so.
 * - `unconfirmed`: the receipt has no outcome. Anybody can remove one and have the rest dated again.
 * - `preceded`: the asker says that another decision counted, with the same result.
 * - `contradicted`: the asker reports another result.
 * - `late`: the device's own time is after the deadline, and the asker does not confirm the decision.
 */
export type Standing = "confirmed" | "unconfirmed" | "preceded" | "contradicted" | "late";

/** A request whose deadline is not after its own time was closed when it was sent. */
const isLate = ({ request, decision }: Receipt): boolean =>
  decision.at > request.expiresAt || request.expiresAt <= request.at;

export function standingOf(receipt: Receipt): Standing {
  const { decision, outcome } = receipt;
  if (outcome !== undefined && outcome.outcome !== decision.outcome) return "contradicted";
  if (outcome?.decision === decision.post.hash) return "confirmed";
  if (isLate(receipt)) return "late";
  return outcome === undefined ? "unconfirmed" : "preceded";
}

/** Those about wording and files are left out if the receipt gives nothing to say. */
export function findingsOf(receipt: Receipt, matching: FileMatching, isKeyTrusted: boolean): Doubted[] {
  return [
    decider(receipt),
    outcome(receipt),
    ...wording(receipt),
    ...files(matching),
    { ...timeFinding(receipt), doubt: "the receipt has no date" },
    { ...serverFinding(isKeyTrusted), doubt: "its server is not checked yet" },
  ];
}

/** Returns a sentence for each reason to mistake a party for somebody else. */
function confusions(party: Party, role: string): string[] {
  const { agent, isDevice, userId } = party;
  return [
    isDevice &&
      userId === undefined &&
      `The ${role} is a user's device, but the receipt does not say whose. Somebody may have removed the name.`,
    isUnusual(userId ?? "") &&
      `The ${role}'s user id has spaces or unusual characters, so it can look like another. Each \\u and four digits is one character.`,
    !isDevice &&
      agent.startsWith("agent:u-") &&
      `The ${role}'s name looks like a device's, but it chose that name itself.`,
  ].filter((sentence) => sentence !== false);
}

function decider({ asker, decider }: Receipt): Doubted {
  const { isDevice } = decider;
  const registered = timeText(decider.issuedAt);
  const finding = {
    topic: "decider",
    question: "Who decided?",
    answer: `${partyFirst(decider)}, ${isDevice ? "on a device that was registered" : "a name that was registered"} on ${registered}`,
  } as const;
  const signed = `${isDevice ? `That device, ${decider.agent},` : "It"} signed a decision that names exactly this request, with its input and files.`;
  if (isDevice && asker.isDevice && asker.principalId === decider.principalId) {
    const details = [signed, "The request came from another device of the same user. No second party took part."];
    return { ...finding, support: "none", details, doubt: "that user asked too" };
  }
  const warnings = [...confusions(decider, "decider"), ...confusions(asker, "asker")];
  if (lookalikes([asker, decider]).length > 0) warnings.push("The two names look alike. Check which of them decided.");
  const support = warnings.length === 0 ? "full" : "partial";
  return { ...finding, support, details: [signed, ...warnings], doubt: "check who that is" };
}

function outcome(receipt: Receipt): Doubted {
  const { asker, request, decision, outcome } = receipt;
  const times = `The deadline was ${timeText(request.expiresAt)}. The decision gives its own time as ${timeText(decision.at)}.`;
  const found = (support: Finding["support"], answer: string, doubt: string, ...more: string[]): Doubted => ({
    topic: "outcome",
    question: "Did the decision count?",
    support,
    answer,
    doubt,
    details: [times, ...more],
  });
  const late = "the decision came after the deadline";
  switch (standingOf(receipt)) {
    case "confirmed":
      return isLate(receipt)
        ? found("partial", "By the asker's word, although it came after the deadline", late)
        : found("full", `Yes, by the word of ${partyText(asker)}`, "");
    case "unconfirmed":
      return found(
        "partial",
        "Not proven",
        "the asker has not confirmed it",
        "The receipt has no outcome from the asker. It was made too early, or somebody removed the outcome. Another device may have decided first, or the request may have expired.",
      );
    case "preceded":
      return found("partial", "No, another decision did, with the same result", "another decision counted");
    case "late":
      return found("none", "No, it came after the deadline", late);
    case "contradicted": {
      const reported = `reports the request as ${outcome?.outcome}`;
      const why =
        outcome?.decision === decision.post.hash
          ? "The asker names this very decision, and reports its opposite."
          : "That is the asker's word. The receipt does not show why.";
      return found("none", `No, the asker ${reported}`, `the asker ${reported}`, why);
    }
  }
}

/** Compares an author's time only with the server's, because the other side's clock proves nothing against the author. */
function impossibleTime(at: number, author: Party, { existedBefore }: Receipt): string[] {
  if (Date.parse(author.issuedAt) - at > TIME_GAP_MS_MAX)
    return ["Its time is wrong: the server registered its author only later."];
  return existedBefore !== undefined && at - Date.parse(existedBefore) > TIME_GAP_MS_MAX
    ? ["Its time is wrong: the server dated this receipt earlier."]
    : [];
}

function wording(receipt: Receipt): Doubted[] {
  const { asker, decider, request, decision } = receipt;
  const posts = [
    ["The request", request, asker],
    ["The decision", decision, decider],
  ] as const;
  const details = posts.flatMap(([name, { post, at }, author]) =>
    [...disguisesOf(post.content, readContent(post.content)), ...impossibleTime(at, author, receipt)].map(
      (mark) => `${name}: ${mark}`,
    ),
  );
  const asked = { topic: "wording", question: "Can it be read as it looks?", doubt: "the text may mislead" } as const;
  return details.length === 0 ? [] : [{ ...asked, support: "partial", answer: "Take care", details }];
}

/** A receipt must not lend its green to a file that nobody has compared. */
function files({ files, strays }: FileMatching): Doubted[] {
  if (files.length + strays.length === 0) return [];
  const found = (support: Finding["support"], answer: string, doubt: string): Doubted[] => [
    {
      topic: "files",
      question: "Are these the request's files?",
      support,
      answer,
      doubt,
      details: [
        ...strays.map((label) => `The request does not name ${label}. It is another file, or it was changed.`),
        "A match proves which file the request named. It does not prove that anybody opened it, or that its name and type are true.",
      ],
    },
  ];
  if (strays.length > 0) return found("none", "No", "a supplied file is not from this request");
  if (files.some(({ status }) => status === "conflicts"))
    return found("none", "The request names a file that it did not send", "the decider could not open its file");
  const unchecked = files.filter(({ status }) => status !== "matches").length;
  return unchecked === 0
    ? found("full", "Yes", "")
    : found("partial", `Not checked for ${unchecked} of ${files.length}`, "its files are not compared yet");
}
