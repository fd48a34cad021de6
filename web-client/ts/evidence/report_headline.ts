/**
 * Writes the text of the report's coloured verdict box, which may be all that a reader looks at. The first line says
 * what the signatures prove and who signed, the second whether the file is complete, and the third what to read before
 * relying on it.
 */
import type { VerifiedExport } from "./verify.js";
import type { AgentAddress } from "../rules/types.js";
import { formatTime } from "../rules/content/text.js";
import type { Concern } from "./finding_types.js";
import type { ReportedMessage } from "./report_messages.js";
import { formatNames } from "./member_names.js";
import {
  earliestConfirmationMs,
  hasPendingPosts,
  misdatedConfirmations,
  countCoveredPosts,
  unconfirmedMembers,
} from "./signature_coverage.js";

/**
 * The maximum number of members that the headline lists by name. Above that, it gives only a count, and leaves the
 * names to the summary and the findings.
 */
const NAMES_MAX = 4;

function memberNamesText(some: readonly { readonly agent: AgentAddress }[], { members }: VerifiedExport): string {
  if (some.length <= NAMES_MAX) return formatNames(some, members);
  return `${some.length === members.length ? "all" : `${some.length} of the`} ${members.length} members`;
}

/**
 * Returns the start of the headline, which says who signed the messages. It lists only the members whose own signatures
 * cover every message. Unless the server's key is trusted, it says "in the name of", because a name then proves
 * nothing.
 */
export function signedByText(result: VerifiedExport, isKeyTrusted: boolean): string {
  const { length } = result.posts;
  if (length === 0) return "This file has no messages";
  const signers = memberNamesText(
    result.members.filter(({ agent }) => countCoveredPosts(agent, result) >= length),
    result,
  );
  const what = length === 1 ? "This message is" : `These ${length} messages, in this order, are`;
  return `${what} signed ${isKeyTrusted ? "by" : "in the name of"} ${signers}`;
}

/**
 * Returns why the file does not prove that no further message follows, as a clause to put after "but". Returns an empty
 * string if the file is proven complete.
 */
export function unprovenCompletenessText(result: VerifiedExport): string {
  const { completeness, isExcerpt } = result;
  if (isExcerpt) return "the file is only an excerpt";
  if (completeness.length === 0) return "no one has confirmed that there are no later messages";
  const waiting = completeness.filter(hasPendingPosts);
  const silent = unconfirmedMembers(result);
  const { postdated, stale } = misdatedConfirmations(result);
  const reasons = [
    silent.length > 0 &&
      `${memberNamesText(silent, result)} ${silent.length === 1 ? "has" : "have"} not confirmed that there are no later messages`,
    waiting.length > 0 && `${memberNamesText(waiting, result)} had unfinished messages`,
    postdated.length + stale.length > 0 &&
      "the confirmations that there are no later messages do not match the file's date",
  ];
  return reasons.filter(Boolean).join(", and ");
}

/**
 * Returns a line that says what an excerpt cannot show, and by when it was signed. Only a conversation's first post
 * needs every member's signature, so a file without that post does not prove that a member who signed nothing ever took
 * part.
 */
function excerptCaveatText(result: VerifiedExport): string {
  const { fromFirstPost, existedBefore } = result;
  const nonSigners = result.members.filter(({ agent }) => countCoveredPosts(agent, result) === 0);
  const sentences = ["Earlier and later messages are left out, and can change what these mean."];
  if (existedBefore)
    sentences.push(`The messages shown were signed no later than ${formatTime(existedBefore)}, by the server's clock.`);
  if (!fromFirstPost && nonSigners.length > 0)
    sentences.push(
      `No message here is signed by ${memberNamesText(nonSigners, result)}, who may never have joined the conversation.`,
    );
  return sentences.join(" ");
}

/**
 * Returns a line that gives the time as of which the file is known to be complete, or else says which messages may be
 * missing.
 */
export function completenessText(result: VerifiedExport): string {
  if (result.isExcerpt) return excerptCaveatText(result);
  if (unprovenCompletenessText(result) === "") return `Complete as of ${formatTime(earliestConfirmationMs(result))}.`;
  const silent = unconfirmedMembers(result);
  const request =
    silent.length > 0 ? `Ask ${memberNamesText(silent, result)} for their export.` : "Ask for a newer export.";
  // The other members could have replaced anything that a member wrote after the last post that it signed.
  const isUnsigned = silent.some(({ agent }) => countCoveredPosts(agent, result) < result.posts.length);
  return `${isUnsigned ? "Some" : "Later"} messages may be missing. ${request}`;
}

/**
 * Returns a line that directs the reader to the file's `warnings`, or to its notes if there are no warnings. Returns
 * `undefined` if there are neither. The note `left-out` does not count, because the previous line already says that
 * messages are left out.
 */
export function cautionText(messages: readonly ReportedMessage[], warnings: readonly Concern[]): string | undefined {
  if (warnings.length > 0) {
    const [warned, ...others] = messages.filter(({ marks }) => marks.some(({ isWarning }) => isWarning));
    const kinds: Concern[] = warned?.marks.map(({ kind }) => kind) ?? [];
    const hasAll = others.length === 0 && warnings.every((doubt) => kinds.includes(doubt));
    const which = warned && hasAll ? `the warning on message ${warned.number}` : "the warnings in this report";
    return `Do not rely on this file until you have read ${which}.`;
  }
  const noted = messages.filter(({ marks }) => marks.some(({ kind }) => kind !== "left-out"));
  if (noted.length > 1) return `Read the notes on ${noted.length} messages before you rely on them.`;
  return noted[0] && `Read the note on message ${noted[0].number} before you rely on that message.`;
}
