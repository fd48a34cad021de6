/**
 * Valid signatures do not yet tell a reader how far to trust a receipt. This file builds the findings in the report on a valid receipt. A
 * *finding* answers one question, such as "Who decided?", and rates how well the signatures support the answer. Start at `findingsOf`.
 *
 * A decision's time and note never weaken a finding. Otherwise an approver could spoil the asker's receipt.
 */
import type { Party } from "@conclave/client/app";
import {
  DISGUISE_TEXTS,
  disguisesIn,
  type FileMatching,
  idOf,
  isUnusual,
  isUser,
  serverFinding,
  shapeOf,
  STATES_DOUBT,
  statesFinding,
  TIME_GAP_MS_MAX,
  timeFinding,
  WRONG_FILE,
} from "@conclave/client/extension";
import { type Finding, timeText } from "@conclave/client/verify";
import type { VerifiedReceipt } from "../statements/rules/receipt.js";
import { timeOf } from "../statements/rules/times.js";
import { requestDisguises, requestWarning } from "../statements/rules/warnings.js";
import type { ReceiptWarning } from "./approval.js";
import { partiesText, partyText } from "./names.js";

/** The answer to one question about a valid receipt. */
export interface ReceiptFinding extends Omit<Finding, "topic"> {
  readonly topic: Finding["topic"] | "decider" | "outcome";
}

/** A finding, and the words that follow "but" in the headline unless it has full support. */
export interface Doubted extends ReceiptFinding {
  readonly doubt: string;
  /** Why it lacks full support, if it does. */
  readonly warnings: readonly ReceiptWarning[];
}

const OPERATOR =
  "The server's operator could have made this receipt, because the server says whose device a key is. So the receipt proves nothing for the operator against a user.";

/** Returns the findings, the most serious doubt first. Those about states, wording and files are left out if there is nothing to say. */
export function findingsOf(receipt: VerifiedReceipt, matching: FileMatching, isKeyTrusted: boolean): Doubted[] {
  const server = serverFinding(isKeyTrusted);
  return [
    {
      ...server,
      details: [OPERATOR, ...server.details],
      doubt: "that server is not checked yet",
      warnings: ["no-fingerprint"],
    },
    ...states(receipt),
    deciders(receipt),
    outcome(receipt),
    ...wording(receipt),
    ...files(matching),
    { ...timeFinding(receipt), doubt: "the receipt has no date", warnings: ["undated"] },
  ];
}

function states(receipt: VerifiedReceipt): Doubted[] {
  const statements = [receipt.request, ...receipt.decisions];
  const nameOf = (signer: Party) =>
    partyText(statements.find(({ agent }) => agent === signer)?.statement.payload.by ?? signer);
  const warnings = receipt.states
    .filter(({ state }) => state !== "active")
    .map(({ state }) => (state === "unstated" ? "unchecked-signer" : "inactive-signer"));
  return statesFinding(receipt, nameOf).map((finding) => ({ ...finding, doubt: STATES_DOUBT, warnings }));
}

/** Returns a sentence for each reason to mistake one of the signers for somebody else. */
function confusions(signers: readonly Party[]): string[] {
  const shapes = signers.map((party) => shapeOf(party.slice(party.indexOf(":") + 1)));
  return [
    signers.some((party) => isUser(party) && isUnusual(idOf(party))) &&
      "A user id has spaces or unusual characters, so it can look like another. Each \\u and four digits is one character.",
    signers.some((party) => party.startsWith("agent:u-")) &&
      "A name looks like a device's, but its program chose that name itself.",
    new Set(shapes).size < shapes.length && "Two names look alike. Check who signed what.",
  ].filter((sentence) => sentence !== false);
}

/**
 * The outcome names the payloads of decisions, not their signers' cards (the Registry's certificates). So a user can sign a counted
 * decision again on a later device, and the sentence must not blame the asker alone.
 */
function lateSigners({ decisions, outcome }: VerifiedReceipt): string[] {
  const endedMs = Date.parse(outcome.statement.payload.at);
  return decisions
    .filter(({ registered }) => Date.parse(registered) - endedMs > TIME_GAP_MS_MAX)
    .map(
      ({ agent }) =>
        `The server registered ${agent} only after the request had ended. Either the asker's time is wrong, or this is not the signature that it counted.`,
    );
}

function deciders(receipt: VerifiedReceipt): Doubted {
  const { request, decisions } = receipt;
  const { by: asker, to, need } = request.statement.payload;
  const deciders = decisions.map(({ statement }) => statement.payload.by);
  const silent = to.filter((party) => !deciders.includes(party));
  const signed = decisions.map(({ statement: { payload }, agent, registered }) => {
    const signer = isUser(payload.by) ? `The device ${agent} of ${partyText(payload.by)}` : `The program ${agent}`;
    return `${signer} signed a decision on exactly this request, and gives its time as ${timeText(payload.at)}. It was registered on ${timeText(registered)}.`;
  });
  const late = lateSigners(receipt);
  const confusing = confusions([asker, ...deciders]);
  const warnings = [...late.map(() => "late-signer" as const), ...confusing.map(() => "names" as const)];
  return {
    topic: "decider",
    question: "Who decided?",
    support: warnings.length === 0 ? "full" : "partial",
    answer: deciders.length === 0 ? "Nobody, by the asker's word" : partiesText(deciders),
    details: [
      ...(to.length > 1 ? [`The request needed the approval of ${need} of its ${to.length} addressees.`] : []),
      ...signed,
      ...(silent.length > 0
        ? [`The receipt has no decision of ${partiesText(silent)}, and does not show that the request reached them.`]
        : []),
      ...late,
      ...confusing,
    ],
    warnings,
    doubt: late.length > 0 ? "a signature is newer than the outcome" : "check who that is",
  };
}

/** Compares the asker's times only with the server's, because an approver's clock proves nothing against the asker. */
function impossibleTimes({ request, outcome, existedBefore }: VerifiedReceipt): string[] {
  const times = [request, outcome].map(({ statement }) => Date.parse(statement.payload.at));
  return [
    Date.parse(request.registered) - Math.min(...times) > TIME_GAP_MS_MAX &&
      "The asker's time is wrong: the server registered it only later.",
    existedBefore !== undefined &&
      Math.max(...times) - Date.parse(existedBefore) > TIME_GAP_MS_MAX &&
      "The asker's time is wrong: the server dated this receipt earlier.",
  ].filter((sentence) => sentence !== false);
}

/** Remarks on decisions whose times do not fit. Hashes prove the real order, and nothing proves whose clock was wrong. */
export function clockRemarks({ request, decisions, outcome }: VerifiedReceipt): string[] {
  return decisions.flatMap((decision) => {
    const isEarly = timeOf(request) - timeOf(decision) > TIME_GAP_MS_MAX;
    if (!isEarly && timeOf(decision) - timeOf(outcome) <= TIME_GAP_MS_MAX) return [];
    const when = isEarly ? "before the request" : "after the outcome";
    return `The decision of ${partyText(decision.statement.payload.by)} is dated ${when}, so its time or the asker's is wrong.`;
  });
}

function outcome(receipt: VerifiedReceipt): Doubted {
  const request = receipt.request.statement.payload;
  const ending = receipt.outcome.statement.payload;
  const warnings = impossibleTimes(receipt);
  return {
    topic: "outcome",
    question: "How did the request end?",
    support: warnings.length === 0 ? "full" : "partial",
    answer: `As ${ending.outcome}, by the word of ${partyText(request.by)}`,
    details: [
      receipt.decisions.length > 0
        ? "That these decisions counted is the asker's word. It could have left out a rejection, or signed another outcome."
        : "That no decision counted is the asker's word. It could have left out decisions, or signed another outcome.",
      `By its own clock, it asked on ${timeText(request.at)}, with the deadline ${timeText(request.expiresAt)}.`,
      ...warnings,
    ],
    doubt: "the asker's time is wrong",
    warnings: ["asker-time"],
  };
}

function wording({ request, decisions }: VerifiedReceipt): Doubted[] {
  const inRequest = requestDisguises(request.statement.payload);
  const inEdit = decisions.flatMap(({ statement }) => disguisesIn(statement.payload.edit));
  const warnings = [...inRequest, ...inEdit];
  const details = [
    ...inRequest.map(requestWarning),
    ...inEdit.map((disguise) => `The edit has ${DISGUISE_TEXTS[disguise]}`),
  ];
  const asked = { topic: "wording", question: "Can it be read as it looks?", doubt: "the text may mislead" } as const;
  return details.length === 0 ? [] : [{ ...asked, support: "partial", answer: "Take care", details, warnings }];
}

/**
 * Warns of each file that was not compared, so that a reader does not take it as verified. `strays` are supplied files that the request
 * does not name.
 */
function files({ files, strays }: FileMatching): Doubted[] {
  if (files.length + strays.length === 0) return [];
  const found = (support: Finding["support"], answer: string, doubt: string): Doubted[] => [
    {
      topic: "files",
      question: "Are these the request's files?",
      support,
      answer,
      doubt,
      warnings: ["files"],
      details: [
        ...strays.map((label) => `The request does not name ${label}. It is another file, or it was changed.`),
        "A match proves which file the request named. It does not prove that anybody opened it, or that its name and type are true.",
      ],
    },
  ];
  if (strays.length > 0) return found("none", "No", WRONG_FILE);
  if (files.some(({ status }) => status === "conflicts"))
    return found("none", "The request gives a false size", "nobody could open its file");
  const unchecked = files.filter(({ status }) => status !== "matches").length;
  return unchecked === 0
    ? found("full", "Yes", "")
    : found("partial", `Not checked for ${unchecked} of ${files.length}`, "its files are not compared yet");
}
