/**
 * Builds the findings in the report on a valid export, because valid signatures alone do not tell a reader how far to
 * trust it. A *finding* answers one question, such as "Is it the whole conversation?", and rates how well the
 * signatures support the answer. Start at `buildFindings`.
 */
import { formatTime } from "../rules/content/text.js";
import type { AgentAddress } from "../rules/types.js";
import type { CompletenessStatement, VerifiedExport } from "./verify.js";
import { devicesFinding } from "./devices_finding.js";
import { rankFindings, selectListedMessages } from "./concern_ranking.js";
import { type FileMatchResult, filesFinding } from "./attachment_matching.js";
import { inactiveMembers } from "./inactive_signers.js";
import type { Mark, ReportedMessage } from "./report_messages.js";
import { findLookalikes, formatNames } from "./member_names.js";
import { earliestConfirmationMs, hasPendingPosts, misdatedConfirmations, countVouchedPosts } from "./vouching.js";
import { signerStatesFinding } from "./signer_states.js";
import type { Concern, Finding } from "./finding_types.js";

/**
 * Returns the findings for a valid export, most serious first. Those about devices, states, order, dates, wording and
 * files are omitted if there is nothing to report.
 */
export function buildFindings(
  result: VerifiedExport,
  messages: readonly ReportedMessage[],
  matching: FileMatchResult,
  isKeyTrusted: boolean,
): Finding[] {
  return rankFindings([
    contentFinding(result),
    ...devicesFinding(result.members),
    ...signerStatesFinding(result),
    completenessFinding(result),
    ...orderFindings(messages),
    ...dateFindings(messages),
    ...wordingFindings(result, messages),
    ...filesFinding(matching),
    timestampFinding(result),
    serverKeyFinding(isKeyTrusted),
  ]);
}

/**
 * Returns the finding on whether the messages are unchanged. One person can register enough agents to form a quorum, so
 * a member is protected from tampering only up to the last message that its own signatures cover.
 */
function contentFinding(result: VerifiedExport): Finding {
  const asked = { topic: "content", question: "Are the messages unchanged?" } as const;
  const signed = "Each message is exactly as its author signed it.";
  const reaches = result.members.map(({ agent }) => ({ agent, reach: countVouchedPosts(agent, result) }));
  const short = reaches.filter(({ reach }) => reach < result.posts.length);
  if (short.length === 0) {
    const details = [
      `${signed} Every member's own signatures cover everything up to the last message, so nothing was added, removed or moved between the first message and the last.`,
    ];
    return { ...asked, support: "full", answer: "Yes", details };
  }
  const least = Math.min(...short.map(({ reach }) => reach));
  const inactive = inactiveMembers(result).map(({ agent }) => agent);
  const failed = short.some(({ agent }) => inactive.includes(agent))
    ? "cannot be shown to have signed"
    : "did not sign";
  const noneText = (agent: AgentAddress): string =>
    inactive.includes(agent) ? "has no signature in this file that counts" : "has not signed any message in this file";
  return {
    ...asked,
    support: "partial",
    concerns: ["unsigned"],
    answer: `${formatNames(short, result.members)} ${failed} ${least === 0 ? "all of them" : `everything after message ${least}`}`,
    details: [
      signed,
      ...reaches.map(({ agent, reach }) =>
        reach === 0
          ? `${formatNames([{ agent }], result.members)} ${noneText(agent)}.`
          : `${formatNames([{ agent }], result.members)}'s own signatures cover everything up to message ${reach}.`,
      ),
      `One party can use several names, and could have substituted the later messages for what ${formatNames(short, result.members)} wrote.`,
    ],
  };
}

function confirmationText(word: CompletenessStatement, members: VerifiedExport["members"]): string {
  const { pending, posts } = word;
  const who = `${formatNames([word], members)}${word.isExporter ? ", who exported the file," : ""}`;
  const when = `on ${formatTime(word.time)}`;
  if (!hasPendingPosts(word)) return `${who} reported having nothing after message ${posts} ${when}.`;
  const { unfinished, staged } = pending;
  const more = [
    unfinished > 0 &&
      `had written ${unfinished} unfinished ${unfinished === 1 ? "message" : "messages"}, which the others may have read but had not signed and stored`,
    staged && "had stored one further message, which others may have in their history",
  ];
  return `${who} had ${posts} finished ${posts === 1 ? "message" : "messages"} ${when}. They reported that they ${more.filter(Boolean).join(", and ")}.`;
}

function completenessFinding(result: VerifiedExport): Finding {
  const { completeness, members, posts, isExcerpt, fromFirstPost } = result;
  const asked = { topic: "completeness", question: "Is it the whole conversation?" } as const;
  if (!fromFirstPost)
    return {
      ...asked,
      support: "none",
      concerns: ["open-end"],
      answer: "No, it is an excerpt",
      details: [
        "Earlier messages are left out, and later ones may be too. Messages are numbered from the start of the excerpt.",
      ],
    };
  if (isExcerpt) {
    const details = ["It starts with the conversation's first message, but later ones may be left out."];
    return {
      ...asked,
      support: "none",
      concerns: ["open-end"],
      answer: "Not proven, because it is an excerpt",
      details,
    };
  }
  if (completeness.length === 0) {
    const details = [
      inactiveMembers(result).length > 0
        ? "No member who is still active has signed to confirm where this file ends."
        : "No one has signed to confirm where this file ends. It may be a bare history (the messages without an export's header and ending), or someone may have removed the header, the ending and the last messages.",
    ];
    return { ...asked, support: "none", concerns: ["open-end"], answer: "Not proven", details };
  }
  const current = completeness.filter((word) => word.posts === posts.length);
  const absent = members.filter(({ agent }) => !completeness.some((word) => word.agent === agent));
  const { postdated, stale } = misdatedConfirmations(result);
  const details = completeness.map((word) => confirmationText(word, members));
  details.push("These times come from each member's own clock.");
  if (postdated.length > 0)
    details.push(
      `Do not rely on the time given by ${formatNames(postdated, members)}: it is later than the file's date.`,
    );
  if (stale.length > 0)
    details.push(
      `The confirmation from ${formatNames(stale, members)} is older than the file's date. More may have been said in between.`,
    );
  if (absent.length > 0)
    details.push(
      `There is no confirmation from ${formatNames(absent, members)}. They may have been offline or no longer active, may not have been asked, or may have been left out because they have more messages.`,
    );
  const waiting = completeness.filter(hasPendingPosts);
  if (waiting.length > 0) {
    const answer = `Not proven: ${formatNames(waiting, members)} had unfinished messages, which this file may leave out`;
    return { ...asked, support: "none", concerns: ["open-end"], answer, details };
  }
  // The exporter always signs for the last post, but may no longer be active.
  if (current.length === 0) return { ...asked, support: "none", concerns: ["open-end"], answer: "Not proven", details };
  const isEveryone = current.length === members.length;
  const whose = isEveryone ? "all members" : `${formatNames(current, members)} only`;
  const misfit = postdated.length + stale.length > 0 ? ", but the dates do not match" : "";
  const answer = `Complete up to message ${posts.length} as of ${formatTime(earliestConfirmationMs(result))}, according to ${whose}${misfit}`;
  if (isEveryone && misfit === "") return { ...asked, support: "full", answer, details };
  return { ...asked, support: "partial", concerns: ["open-end"], answer, details };
}

/**
 * Summarises the messages that have a mark selected by `isWanted`. Returns a phrase that lists their numbers, and the
 * texts and kinds of the most serious marks.
 */
function summarizeMarkedMessages(
  messages: readonly ReportedMessage[],
  isWanted: (mark: Mark) => boolean,
): { which: string; details: string[]; concerns: Concern[] } {
  const { listed, omitted } = selectListedMessages(
    messages.map((message) => ({ ...message, marks: message.marks.filter(isWanted) })),
  );
  const numbers = listed
    .map(({ number }) => number)
    .sort((one, other) => one - other)
    .join(", ");
  return {
    which: `${listed.length === 1 ? "message" : "messages"} ${numbers}${omitted > 0 ? ` and ${omitted} more` : ""}`,
    details: listed.flatMap(({ number, marks }) => marks.map(({ text }) => `Message ${number}: ${text}`)),
    concerns: [...new Set(listed.flatMap(({ marks }) => marks.map(({ kind }) => kind)))],
  };
}

function orderFindings(messages: readonly ReportedMessage[]): Finding[] {
  const asked = { topic: "order", question: "Does each reply follow the message it answers?" } as const;
  const { which, details, concerns } = summarizeMarkedMessages(messages, ({ topic }) => topic === "order");
  if (details.length > 0) {
    const why = concerns.every((concern) => concern === "left-out")
      ? "This is normal in an excerpt. To see the earlier messages, ask for the full export."
      : "Messages often cross by chance. But a member can also slip one in ahead of a reply, or replace one that the others have read but not yet signed.";
    const warned = summarizeMarkedMessages(messages, ({ topic, isWarning }) => topic === "order" && isWarning);
    const answer = warned.concerns.length > 0 ? `In doubt for ${warned.which}` : `Check the note on ${which}`;
    return [{ ...asked, support: "partial", concerns, answer, details: [...details, why] }];
  }
  if (messages.length === 0 || messages.some(({ claimedTime }) => claimedTime === undefined)) return [];
  const how =
    "Each author signed a record of which messages came before their own. That does not prove that the author read them.";
  return [{ ...asked, support: "full", answer: "Yes, according to each author", details: [how] }];
}

function dateFindings(messages: readonly ReportedMessage[]): Finding[] {
  const { which, details, concerns } = summarizeMarkedMessages(messages, ({ topic }) => topic === "dates");
  if (details.length === 0) return [];
  const why =
    "Authors set the dates on their own messages, and a clock can also be wrong by accident. The order of the messages does not depend on these dates.";
  const asked = { topic: "dates", question: "Are the authors' dates consistent?" } as const;
  return [{ ...asked, support: "partial", concerns, answer: `No, see ${which}`, details: [...details, why] }];
}

function wordingFindings({ members }: VerifiedExport, messages: readonly ReportedMessage[]): Finding[] {
  const { which, details, concerns } = summarizeMarkedMessages(messages, ({ topic }) => topic === "wording");
  const alike = formatNames(findLookalikes(members), members);
  if (details.length === 0 && alike === "") return [];
  const answer = [details.length > 0 && `see ${which}`, alike && `the names ${alike} look alike`].filter(Boolean);
  return [
    {
      topic: "wording",
      support: "partial",
      concerns: alike === "" ? concerns : ["unclear-member", ...concerns],
      question: "Can the text be taken at face value?",
      answer: `Take care: ${answer.join(", and ")}`,
      details: alike === "" ? details : [...details, `${alike} are different members. Check who wrote each message.`],
    },
  ];
}

/** Returns the finding on when the file existed, which is proven only if the server has timestamped it. */
function timestampFinding({ existedBefore }: VerifiedExport): Finding {
  const asked = { topic: "time", question: "When was this file created?" } as const;
  return existedBefore === undefined
    ? {
        ...asked,
        support: "none",
        concerns: ["undated"],
        answer: "Not proven",
        details: [
          "The server did not timestamp this file, or someone removed the timestamp.",
          "Without it, the file does not show whether a signer's device had already been retired, for example because it was stolen.",
        ],
      }
    : {
        ...asked,
        support: "full",
        answer: `Before ${formatTime(existedBefore)}, by the server's clock`,
        details: [
          "The server is not a member of the conversation, and timestamped the file without seeing its contents. You are relying on the server's operator for this date.",
        ],
      };
}

/** Returns the finding on whether the file comes from the server whose key the reader supplied. */
function serverKeyFinding(isKeyTrusted: boolean): Finding {
  const asked = { topic: "server", question: "Is it from the right server?" } as const;
  return isKeyTrusted
    ? {
        ...asked,
        support: "full",
        answer: "Yes, it matches the key or fingerprint you provided",
        details: ["This counts only if you did not get the key or fingerprint from this file or its sender."],
      }
    : {
        ...asked,
        support: "none",
        concerns: ["unchecked-server"],
        answer: "Not checked yet",
        details: [
          "The names and the timestamp depend on the server, and a forger can run a server too. Get the real server's fingerprint from its operator or from another member, not from the sender of this file.",
        ],
      };
}
