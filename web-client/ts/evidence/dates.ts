/**
 * A post's date is only its author's word, but a file can show that it is false. This file finds the dates that contradict another. Start
 * at `dateMarks`.
 *
 * A date is blamed only if the server's clock or its author's own word contradicts it. Of two members' dates either can be the false one, so
 * both posts get the same sentence. Otherwise a member could date a question late, to discredit the honest answer.
 */
import type { ExportVerification } from "./verify.js";
import type { PostContext } from "../rules/content/read.js";
import type { HistoryEntry } from "../rules/types.js";

/** How far two clocks may differ before the report warns. */
export const TIME_GAP_MS_MAX = 300_000;

/** A post with the posts that its author says it follows. */
export interface DatedPost {
  readonly post: HistoryEntry;
  readonly context: PostContext | undefined;
  /**
   * The positions of the earlier posts that its context names. A post that only stands above it proves nothing: this one may have been
   * written first, without a network.
   */
  readonly follows: readonly number[];
}

/** A missing time is `NaN`, and contradicts nothing. */
const isLater = (one: number, other: number): boolean => one - other > TIME_GAP_MS_MAX;

/** Says what contradicts a date, apart from the other members. `previous` is the author's last dated post before it. */
function ownFault(
  { post, context }: DatedPost,
  previous: DatedPost | undefined,
  result: ExportVerification,
): string | undefined {
  const at = context?.at ?? Number.NaN;
  const registered = result.members.find(({ agent }) => agent === post.author)?.issuedAt;
  if (isLater(Date.parse(registered ?? ""), at))
    return "Its date is wrong: the server issued its author's name only later.";
  if (result.verified && isLater(at, Date.parse(result.existedBefore ?? "")))
    return "Its date is wrong: the server dated this file earlier.";
  const ending = result.verified ? result.complete.find(({ agent }) => agent === post.author) : undefined;
  if (ending !== undefined && ending.posts > post.position && isLater(at, Date.parse(ending.time)))
    return "Its date is later than the one that its author gave for confirming the end of this file.";
  if (previous?.context !== undefined && isLater(previous.context.at, at))
    return `Its date is earlier than the one that its author gave for message ${previous.post.position + 1}.`;
  return undefined;
}

/** Returns a sentence for each post whose date contradicts another, by its position. */
export function dateMarks(posts: readonly DatedPost[], result: ExportVerification): Map<number, string> {
  const marks = new Map<number, string>();
  /** The dates that nobody or only another member contradicts, by position. */
  const credible = new Map<number, number>();
  const lastOf = new Map<string, DatedPost>();
  for (const dated of posts) {
    const { post, context, follows } = dated;
    if (context === undefined) continue;
    const fault = ownFault(dated, lastOf.get(post.author), result);
    lastOf.set(post.author, dated);
    if (fault !== undefined) {
      marks.set(post.position, fault);
      continue;
    }
    credible.set(post.position, context.at);
    const earlier = follows.find((position) => isLater(credible.get(position) ?? Number.NaN, context.at));
    if (earlier === undefined) continue;
    const text = `Message ${post.position + 1} follows message ${earlier + 1}, but has an earlier date. One of the two dates is wrong, and the file does not show which.`;
    marks.set(post.position, text);
    if (!marks.has(earlier)) marks.set(earlier, text);
  }
  return marks;
}
