/** Puts the doubts about a thread's valid export into words: the marks of its messages, its findings and its headline. */
import { isUser } from "../../rules/addresses.js";
import { readContent } from "../../rules/content/read.js";
import type { Party } from "../../rules/content/statement.js";
import { shownParts, timeText } from "../../rules/content/text.js";
import type { VerifiedThread } from "../../rules/messages/file.js";
import { beginOf, type Doubt, type ThreadWarning } from "../../rules/messages/verdict.js";
import { confusions } from "../receipt/findings.js";
import { partiesText, partyText } from "../receipt/names.js";
import { disguisesOf } from "../report/disguises.js";
import { type Finding, marked } from "../report/findings.js";
import {
  BEFORE_CARD,
  type Mark,
  quote,
  type ReportedMessage,
  TIME_GAP_MS_MAX,
  writtenText,
} from "../report/messages.js";

/** Why messages may be missing, the most telling reason first. `WHO` stands for the members. */
const GAPS: Partial<Record<ThreadWarning, string>> = {
  empty: "the file has none",
  unconfirmed: "there is no confirmation from WHO",
  differing: "WHO confirmed other messages than these",
  stale: "the word of WHO is not from the time of the file",
  lacking: "WHO named a message that this file lacks",
  since: "the device of WHO got the earlier messages from others",
  mixed: "WHO may have seen other things than this file shows, such as requests for approval",
};

const MARKS: Partial<Record<ThreadWarning, Mark>> = {
  lacking: {
    topic: "completeness",
    text: "Names a message that this file lacks. Later replies may answer it.",
  },
  mixed: {
    topic: "completeness",
    text: "The file may not show what its author saw. The author also saw other posts, or only a part of a history from others.",
  },
  retired: { topic: "devices", text: "A member says that it came from a retired device." },
  postdated: { topic: "wording", text: "Its time is wrong: the server dated this file earlier." },
};

function crossing({ without = 0, example }: Doubt): Mark {
  const which = example === undefined ? "" : `${without === 1 ? ":" : ", such as"} message ${example + 1}`;
  const text =
    without > 0 ? `Written without ${without} of the messages above${which}.` : "Answers a message below it.";
  return { topic: "order", text };
}

/** The transcript. It names the members, and none of their devices. */
export function threadMessages({ signed }: VerifiedThread, doubts: readonly Doubt[]): ReportedMessage[] {
  const byHash = new Map<string | null, ReportedMessage & { marks: Mark[] }>();
  for (const { hash, content, statement, registered } of signed) {
    const [{ by, at, replyTo }, reading] = [statement.payload, readContent(content)];
    const [target, isEarly] = [byHash.get(replyTo), Date.parse(registered) - Date.parse(at) > TIME_GAP_MS_MAX];
    const warnings = [...disguisesOf(reading.body, reading), ...(isEarly ? [BEFORE_CARD] : [])];
    byHash.set(hash, {
      number: byHash.size + 1,
      author: partyText(by),
      written: writtenText(at),
      repliesTo: target && quote(target),
      parts: shownParts(reading),
      marks: warnings.map((text) => ({ topic: "wording", text })),
      signers: "",
    });
  }
  const messages = [...byHash.values()];
  for (const doubt of doubts) messages[doubt.position ?? -1]?.marks.push(MARKS[doubt.warning] ?? crossing(doubt));
  return messages;
}

/** Says what one member has signed about the whole thread, or else the last message that its device certified. */
function wordOf(member: Party, { confirmations, records, digest }: VerifiedThread): string {
  const [who, said] = [partyText(member), confirmations.find(({ from }) => from === member)];
  if (said === undefined) {
    const last = Math.max(...records.map(({ position, by }) => (by.includes(member) ? position + 1 : 0)));
    return `There is no confirmation from ${who}${last > 0 ? `, whose device has stored message ${last}` : ""}.`;
  }
  const since = said.since > 0 ? ` It knows what its user wrote elsewhere only from ${timeText(said.since)} on.` : "";
  const what = said.digest === digest ? "exactly these messages" : "other messages";
  return `${isUser(member) ? "A device of " : ""}${who}, registered on ${timeText(said.registered)}, says that it had ${what} on ${timeText(said.at)}.${since}`;
}

/** The first of the gaps is the headline's. */
export function gapsOf(doubts: readonly Doubt[]): string[] {
  return Object.entries(GAPS).flatMap(([name, text]) => {
    const found = doubts.filter(({ warning }) => warning === name);
    const who = partiesText([...new Set(found.flatMap(({ member }) => member ?? []))]);
    return found.length > 0 ? text.replace("WHO", () => who) : [];
  });
}

/** The time before which a confirming device may have missed messages of its own user; 0 if there is none. */
export const sinceOf = ({ confirmations }: VerifiedThread): number =>
  Math.max(0, ...confirmations.map(({ since }) => since));

/** For a thread that every member has confirmed. */
function spanOf(thread: VerifiedThread): string {
  const end = Math.min(...thread.confirmations.map(({ at }) => at));
  return `from ${timeText(Math.min(end, sinceOf(thread) || beginOf(thread.messages)))} to ${timeText(end)}`;
}

/** The findings that only a thread has. */
export function threadFindings(
  thread: VerifiedThread,
  doubts: readonly Doubt[],
  messages: readonly ReportedMessage[],
  subjectWarnings: readonly string[],
): Finding[] {
  const [gaps, order, wording] = [gapsOf(doubts), marked(messages, "order"), marked(messages, "wording")];
  const retired = doubts.flatMap(({ warning, member, position }) =>
    warning === "retired" && member && position === undefined ? member : [],
  );
  const names = confusions(thread.members);
  const isOrdered = order.details.length === 0;
  const findings: (Finding | false)[] = [
    {
      topic: "content",
      support: "full",
      question: "Are the messages unchanged?",
      answer: "Yes",
      details: ["Each is exactly as a device of its author signed it, for these members and this subject."],
    },
    {
      topic: "completeness",
      support: gaps.length > 0 ? "partial" : "full",
      question: "Is it the whole thread?",
      answer:
        gaps.length > 0
          ? `Not proven: ${gaps.join("; ")}`
          : `Complete ${spanOf(thread)}, by the word of one device of each member`,
      details: [...thread.members.map((one) => wordOf(one, thread)), ...marked(messages, "completeness").details],
    },
    retired.length > 0 && {
      topic: "devices",
      support: "partial",
      question: "Did each message come from a device in use?",
      answer: `No, by the word of ${partiesText(retired)}`,
      details: [...marked(messages, "devices").details, "A user retires a device that is lost, stolen or unused."],
    },
    {
      topic: "order",
      support: isOrdered ? "full" : "partial",
      question: "Did each author have all messages above their own?",
      answer: isOrdered ? "Yes, by each author's own word" : `No, see ${order.which}`,
      details: isOrdered
        ? ["Each author signed which messages it had. No quorum has certified this order."]
        : [...order.details, "Messages can cross by chance. A member can also hold one back, and slip it in later."],
    },
    wording.details.length + names.length + subjectWarnings.length > 0 && {
      topic: "wording",
      support: "partial",
      question: "Can it be read as it looks?",
      answer: `Take care: see ${wording.details.length > 0 ? wording.which : names.length > 0 ? "the names" : "the subject"}`,
      details: [...wording.details, ...names, ...subjectWarnings],
    },
  ];
  return findings.filter((finding) => finding !== false);
}
