/**
 * Converts the posts of an exported history into the messages of its report. `buildPostDisplay` decides what each post
 * shows, and adds a *mark* for each way in which the post could be misread. Start at `buildReportMessages`.
 *
 * What an author was shown is only that author's claim, so a mark never blames one member on the word of another, and
 * never states as fact that an author saw a post.
 */
import { type DisplayPart, formatTime } from "../rules/content/text.js";
import { buildPostDisplay, readContentCached } from "../rules/display/display.js";
import { isNoteMarkKind } from "../rules/display/informational_post_marks.js";
import { referencedIndexes } from "../rules/display/post_order_warnings.js";
import { Transcript } from "../rules/display/transcript.js";
import type { SpoofingKind } from "../rules/content/spoofed_text.js";
import type { MarkReason, PostMark, Quotation } from "../rules/display/types.js";
import type { AgentAddress, HistoryEntry } from "../rules/types.js";
import type { ExportVerification } from "./verify.js";
import { type PostWithPredecessors, dateMarks } from "./date_marks.js";
import { uncoveredAuthorState } from "./inactive_signers.js";
import { uncoveredPostText } from "./signer_states.js";
import type { ReportedFile } from "./attachment_matching.js";
import { formatNames } from "./member_names.js";

/** A warning or note that explains how a message could be misread. */
export interface Mark {
  /**
   * The kind of mark. The kinds are the same as on a view's rows, except that a report gives `no-context` to every
   * reply without a context. These appear only in reports:
   *
   * - `left-out`: the message may answer one that precedes the excerpt.
   * - `inactive-signer`: the author is no longer active, and the file does not prove that the message is older.
   * - `date`: the server's clock or the author's previous message contradicts the message's date.
   * - `earlier-date`: the message is dated before one that it follows.
   * - `unchecked-file`: an attached file was not compared with a supplied one.
   * - `unsent-file`: the message refers to a supplied file, but the members could not have downloaded it.
   *
   * Any release may add, rename or remove kinds.
   *
   * @beta
   */
  readonly kind:
    | PostMark["kind"]
    | "left-out"
    | "inactive-signer"
    | "date"
    | "earlier-date"
    | "unchecked-file"
    | "unsent-file";
  /**
   * Whether the mark is a warning. If not, it is a *note*, which affects neither the verdict nor the exit status. Do
   * not display a note as a warning.
   */
  readonly isWarning: boolean;
  /** The subject of the report's finding under which this warning or note is listed. */
  readonly topic: "states" | "order" | "dates" | "wording" | "files";
  /** An explanation in complete sentences. It never quotes the post. */
  readonly text: string;
}

/** A post as the verification page and the command-line tools present it. */
export interface ReportedMessage {
  /** The message's number in the file, starting at 1. */
  readonly number: number;
  /** The author's name or, if the author is a device, its user. */
  readonly author: string;
  /** Whether the message has the mark `inactive-signer` because its author was retired or suspended. */
  readonly isRetired: boolean;
  /**
   * A sentence giving the time at which the author claims to have written the post, or `undefined` if the post has no
   * context part, which is where that time is recorded.
   */
  readonly claimedTime: string | undefined;
  /** A sentence giving the time by which the server proves that the post was signed, if a checkpoint dates it. */
  readonly provenTime: string | undefined;
  /** The earlier message that this one replies to: its number, a title that identifies it, and its quoted text. */
  readonly repliesTo:
    | { readonly number: number | undefined; readonly title: string; readonly text: string }
    | undefined;
  readonly parts: readonly DisplayPart[];
  /**
   * The message's warnings and notes. A program that acts on a message must check them, even if the file's verdict is
   * `verified`.
   */
  readonly marks: readonly Mark[];
  /** A sentence listing the members that signed and stored the message. */
  readonly signers: string;
}

/**
 * The explanation of each way in which a post's content can mislead. Each text completes a sentence that starts with
 * "Contains".
 */
const SPOOFING_TEXTS: Readonly<Record<SpoofingKind, string>> = {
  "hidden-text":
    "hidden characters, shown here between ⟨ and ⟩. Other apps may have displayed the message differently.",
  "file-name":
    "a file whose name disguises its type or had to be changed. Other apps may have displayed or saved it differently.",
  "look-alike": "look-alike letters. Software may have read a different word from the one you see.",
  "swapped-numbers":
    "numbers next to right-to-left characters. They may appear on screen in a different order from the one software reads.",
  "wide-gap": "a large blank space between its parts. Other apps may have hidden what comes after it.",
  "foreign-part": "Conclave data in an older, newer or invalid format. Other apps may have displayed it differently.",
  "false-file": "text that only looks like an attached file. Software does not treat it as one.",
};

const OWN_WORD = "That is the author's own claim.";
const LEFT_OUT = "May answer a message that is not in this excerpt.";

function markText(mark: MarkReason, author: string, number: number): string {
  switch (mark.kind) {
    case "other-posts":
      return `Earlier messages changed after the author was shown them, or there were too many to record, or one was only a preview. ${OWN_WORD} Ask ${author} what they were replying to.`;
    case "missing":
      return `Written after a message that does not appear above it in this file, and that may have been replaced or withdrawn. ${OWN_WORD} Ask ${author} what they were replying to.`;
    case "crossed": {
      const more = mark.last === mark.first ? "" : `, and possibly others up to message ${mark.last}`;
      return `Written without seeing message ${mark.first}${more}. ${OWN_WORD}`;
    }
    case "overtaking":
      return `Written after message ${mark.first}, which appears below it in this file. ${OWN_WORD}`;
    case "reordered":
      return `The author's app showed the messages in the order ${mark.order.join(", ")}. ${OWN_WORD}`;
    case "unchecked":
      return `This check cannot tell whether ${author} was shown the messages before it.`;
    case "no-context":
      return mark.possibleReplyTo === undefined
        ? "The author's app did not record which messages it had shown, so this may not be a reply to the ones above it."
        : `May have been written before message ${number - 1}, as a reply to message ${mark.possibleReplyTo}. It does not say which message it answers.`;
    case "stray-reply":
      return "Replies to a message that does not appear above it in this file.";
    case "spoofing":
      return `Contains ${SPOOFING_TEXTS[mark.spoofing]}`;
  }
}

function createMark(kind: Mark["kind"], topic: Mark["topic"], text: string): Mark {
  return { kind, isWarning: !isNoteMarkKind(kind), topic, text };
}

function fileMark({ number, status, text }: ReportedFile): Mark {
  return createMark(status === "conflicts" ? "unsent-file" : "unchecked-file", "files", `File ${number}: ${text}`);
}

function formatQuotation({ number, text, isShortened }: Quotation, author: string): ReportedMessage["repliesTo"] {
  const warning = isShortened ? " (shortened here, so read the full message)" : "";
  return { number, title: `In reply to message ${number}, from ${author}${warning}`, text };
}

function toDatedPost(post: HistoryEntry, transcript: Transcript): PostWithPredecessors {
  const { context } = readContentCached(post.content);
  return { post, context, follows: context ? referencedIndexes(transcript, post.position, context) : [] };
}

/**
 * Returns whether a post replies to its own `after` post, and that post precedes the excerpt. Any other absent
 * `replyTo` remains a warning, because it could be an uncertified post that was later replaced.
 */
function isReplyToPostBeforeExcerpt(post: HistoryEntry, transcript: Transcript): boolean {
  const { after, replyTo } = readContentCached(post.content).context ?? {};
  if (!transcript.isExcerpt || replyTo === undefined || replyTo !== after) return false;
  return (transcript.indexOf(replyTo) ?? Infinity) > post.position;
}

/**
 * Returns the verified posts of an export as report messages, with their marks. Positions count from 0 at the file's
 * first post, even in an excerpt.
 */
export function buildReportMessages(
  result: ExportVerification,
  files: readonly ReportedFile[] = [],
): ReportedMessage[] {
  const { posts, members } = result;
  // Only the first record decides this. If the header did, relabelling a whole export would erase its warnings.
  const isCut = result.signaturesValid && !result.fromFirstPost;
  const transcript = new Transcript(isCut).update(posts);
  const nameOf = (agent: AgentAddress): string => formatNames([{ agent }], members);
  const namesOf = (signers: HistoryEntry["actionSigners"]): string =>
    signers.length > 0 ? formatNames(signers, members) : "no active member";
  const coverage = result.signaturesValid ? result.coverage : [];
  const dates = dateMarks(
    posts.map((post) => toDatedPost(post, transcript)),
    result,
  );
  const fileMarks = new Map<number, Mark[]>();
  for (const file of files.filter(({ status }) => status !== "matches"))
    fileMarks.set(file.message, [...(fileMarks.get(file.message) ?? []), fileMark(file)]);
  const firstReply = posts.findIndex(({ author }) => author !== posts[0]?.author);
  return posts.map((post, index) => {
    const { parts, at, quotation, ...display } = buildPostDisplay(transcript, index, () => "active");
    const number = post.position + 1;
    const author = nameOf(post.author);
    const isBeforeFirstReply = firstReply < 0 || index < firstReply;
    const isReplyAcrossCut = isReplyToPostBeforeExcerpt(post, transcript);
    const found: MarkReason[] = display.marks.filter(({ kind }) => !(isReplyAcrossCut && kind === "stray-reply"));
    // The `no-context` mark means that a reply does not record which posts its author was shown. A conversation view
    // adds it only where the order of posts suggests that one was slipped in before the reply. A report adds it to
    // every such reply, because no order can rule that out.
    const lacksContext = !isBeforeFirstReply && at === undefined;
    if (lacksContext && !found.some(({ kind }) => kind === "no-context"))
      found.unshift({ kind: "no-context", possibleReplyTo: undefined });
    const marks = found.map((mark) =>
      createMark(mark.kind, mark.kind === "spoofing" ? "wording" : "order", markText(mark, author, number)),
    );
    if (isReplyAcrossCut || (isCut && isBeforeFirstReply)) marks.push(createMark("left-out", "order", LEFT_OUT));
    const date = dates.get(post.position);
    if (date !== undefined) marks.push(createMark(date.kind, "dates", date.text));
    const inactive = uncoveredAuthorState(result, index);
    if (inactive) marks.push(createMark("inactive-signer", "states", uncoveredPostText(inactive, author)));
    const signedBefore = coverage[index]?.signedBefore;
    marks.push(...(fileMarks.get(number) ?? []));
    return {
      number,
      author,
      isRetired: inactive?.state === "retired" || inactive?.state === "suspended",
      claimedTime: at === undefined ? undefined : `Dated ${formatTime(at)} by its author (not proven).`,
      provenTime: signedBefore && `Signed no later than ${formatTime(signedBefore)}, by the server's clock.`,
      repliesTo: typeof quotation === "object" ? formatQuotation(quotation, nameOf(quotation.author)) : undefined,
      parts,
      marks,
      signers: `Signed by ${namesOf(post.actionSigners)}. Stored by ${namesOf(post.durabilitySigners)}.`,
    };
  });
}
