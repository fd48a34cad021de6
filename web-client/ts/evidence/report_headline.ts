/**
 * Writes the text of the report's coloured verdict box, which may be all that a reader looks at. The headline is one
 * sentence that says who signed the messages and what is in doubt. The next line says whether the file is complete, and
 * the last what to read before relying on it.
 */
import type { VerifiedExport } from "./verify.js";
import type { AgentAddress } from "../rules/types.js";
import { formatTime } from "../rules/content/text.js";
import type { Concern } from "./finding_types.js";
import { inactiveMembers } from "./inactive_signers.js";
import type { ReportedMessage } from "./report_messages.js";
import { formatList, formatNames } from "./member_names.js";
import {
  authorsOf,
  earliestConfirmationMs,
  hasPendingPosts,
  misdatedConfirmations,
  countVouchedPosts,
  unconfirmedMembers,
} from "./vouching.js";

/**
 * The maximum number of members in a list of names, other than the list of authors. Above that, the headline gives only
 * a count, and leaves the names to the summary and the findings.
 */
const NAMES_MAX = 4;

/** The length above which an agent's name is probably a generated id, which means nothing to a reader. */
const READABLE_NAME_LENGTH_MAX = 24;

/** Replaces a list of the signatures and confirmations that a file lacks. The findings give that list. */
const NOT_PROVEN_COMPLETE = "the file does not prove that the conversation is complete";

type Members = readonly { readonly agent: AgentAddress }[];

const hasSignedAll = ({ agent }: Members[number], result: VerifiedExport): boolean =>
  countVouchedPosts(agent, result) >= result.posts.length;

/**
 * Returns those of `some` that the verdict names: all except programs that have a long id and wrote nothing, such as a
 * deal's witnesses. The summary and the findings name every member.
 */
export function namedMembers<One extends Members[number]>(
  some: readonly One[],
  { members, posts }: VerifiedExport,
): One[] {
  return some.filter(
    ({ agent }) =>
      agent.length - "agent:".length <= READABLE_NAME_LENGTH_MAX ||
      members.some((member) => member.agent === agent && member.user !== undefined) ||
      posts.some(({ author }) => author === agent),
  );
}

function memberNamesText(some: Members, result: VerifiedExport): string {
  const { members } = result;
  const named = namedMembers(some, result);
  const others = some.length - named.length;
  if (some.length > NAMES_MAX || (named.length === 0 && others > 0))
    return `${some.length === members.length ? "all" : `${some.length} of the`} ${members.length} members`;
  const names = named.map((member) => formatNames([member], members)).sort();
  return formatList(others === 0 ? names : [...names, `${others} other ${others === 1 ? "member" : "members"}`]);
}

/**
 * Returns the start of the headline, which names every author. It vouches for the order only if each author's own
 * signatures cover every message. Unless the server's key is trusted, it says "in the name of", because a name then
 * proves nothing.
 */
export function signedByText(result: VerifiedExport, isKeyTrusted: boolean): string {
  const { posts, members } = result;
  if (posts.length === 0) return "This file has no messages";
  const authors = authorsOf(result);
  const names = formatNames(authors, members);
  const by = (role: string): string => (isKeyTrusted ? `by ${role}${names}` : `in the name of ${names}`);
  if (posts.length === 1) return `This message is signed ${by("its author, ")}`;
  if (authors.every((author) => hasSignedAll(author, result)))
    return `These ${posts.length} messages, in this order, are signed ${by("")}`;
  return `These ${posts.length} messages are signed ${by(authors.length === 1 ? "their author, " : "their authors, ")}`;
}

/** Returns what follows from a member not having signed every message, as a clause to put after "but". */
export function unsignedText(result: VerifiedExport): string {
  if (!result.isExcerpt) return NOT_PROVEN_COMPLETE;
  return `not every member ${inactiveMembers(result).length > 0 ? "is proven to have" : "has"} signed every message`;
}

/**
 * Returns why the file does not prove that no further message follows, as clauses to put after "but". Returns an empty
 * list if the file is proven complete.
 */
export function unprovenCompletenessTexts(result: VerifiedExport): string[] {
  const { completeness, isExcerpt } = result;
  if (isExcerpt) return ["the file is only an excerpt"];
  if (completeness.length === 0) return [NOT_PROVEN_COMPLETE];
  const waiting = completeness.filter(hasPendingPosts);
  const silent = unconfirmedMembers(result);
  const { postdated, stale } = misdatedConfirmations(result);
  const lacksOnlyOneConfirmation = silent.length === 1 && silent.every((member) => hasSignedAll(member, result));
  return [
    lacksOnlyOneConfirmation
      ? `${memberNamesText(silent, result)} has not confirmed that there are no later messages`
      : silent.length > 0 && NOT_PROVEN_COMPLETE,
    waiting.length > 0 && `${memberNamesText(waiting, result)} had unfinished messages`,
    postdated.length + stale.length > 0 &&
      "the confirmations that there are no later messages do not match the file's date",
  ].filter((reason) => reason !== false);
}

/**
 * Returns a line that says what an excerpt cannot show, and by when it was signed. Only a conversation's first post
 * needs every member's signature, so a file without that post does not prove that a member who signed nothing ever took
 * part.
 */
function excerptCaveatText(result: VerifiedExport): string {
  const { fromFirstPost, existedBefore, coverage, posts } = result;
  const nonSigners = result.members.filter(({ agent }) => countVouchedPosts(agent, result) === 0);
  const sentences = ["Earlier and later messages are left out, and can change what these mean."];
  // Each dated message gives its own time, which is earlier.
  if (existedBefore && posts.some((_, index) => coverage[index]?.signedBefore === undefined))
    sentences.push(`The messages shown were signed no later than ${formatTime(existedBefore)}, by the server's clock.`);
  const signed = inactiveMembers(result).length > 0 ? "proven to be signed" : "signed";
  if (!fromFirstPost && nonSigners.length > 0)
    sentences.push(
      `No message here is ${signed} by ${memberNamesText(nonSigners, result)}, who may never have joined the conversation.`,
    );
  return sentences.join(" ");
}

/**
 * Returns a line that gives the time as of which the file is known to be complete, or else says which messages may be
 * missing.
 */
export function completenessText(result: VerifiedExport): string {
  if (result.isExcerpt) return excerptCaveatText(result);
  if (unprovenCompletenessTexts(result).length === 0)
    return `Complete as of ${formatTime(earliestConfirmationMs(result))}.`;
  const silent = unconfirmedMembers(result);
  const asked = namedMembers(silent, result);
  const request =
    asked.length > 0 ? `Ask ${memberNamesText(asked, result)} for their export.` : "Ask for a newer export.";
  // The other members could have replaced anything that a member wrote after the last post that it signed.
  const isUnsigned = silent.some((member) => !hasSignedAll(member, result));
  if (isUnsigned && inactiveMembers(result).length > 0) return `Messages could be missing. ${request}`;
  if (isUnsigned) return `A member may just have been offline, but messages could be missing. ${request}`;
  return `Later messages may be missing. ${request}`;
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
    const hasAll = others.length === 0 && warnings.every((concern) => kinds.includes(concern));
    const which = warned && hasAll ? `the warning on message ${warned.number}` : "the warnings in this report";
    return `Do not rely on this file until you have read ${which}.`;
  }
  const noted = messages.filter(({ marks }) => marks.some(({ kind }) => kind !== "left-out"));
  if (noted.length > 1) return `Read the notes on ${noted.length} messages before you rely on them.`;
  return noted[0] && `Read the note on message ${noted[0].number} before you rely on that message.`;
}
