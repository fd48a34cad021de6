/**
 * Finds the posts in an export whose dates are contradicted. A post's date is only its author's claim, but the file can
 * sometimes show that it is false. Start at `dateMarks`.
 *
 * A post gets a warning only if the server's clock or its own author contradicts its date. When two members' dates
 * conflict, either could be false, so the later post gets a note. Nothing marks the earlier one, or a member could
 * discredit any post afterwards by backdating a reply to it.
 */
import type { ExportVerification } from "./verify.js";
import type { PostContext } from "../rules/content/read.js";
import type { HistoryEntry } from "../rules/types.js";

/** The maximum difference between two clocks that the report tolerates without a warning. */
export const TIME_GAP_MS_MAX = 300_000;

/** A post, together with the earlier posts that its author says it follows. */
export interface PostWithPredecessors {
  readonly post: HistoryEntry;
  readonly context: PostContext | undefined;
  /**
   * The positions of the earlier posts that this post's context refers to. Merely coming earlier in the history proves
   * nothing, because this post may have been written first, while offline.
   */
  readonly follows: readonly number[];
}

/**
 * Returns whether `one` is later than `other` by more than the tolerated clock difference. A missing time is `NaN`,
 * which yields `false`.
 */
const isLater = (one: number, other: number): boolean => one - other > TIME_GAP_MS_MAX;

/**
 * Returns a warning if a post's date is contradicted by the server or by the post's own author. Other members' dates
 * are not considered. `previous` is the author's preceding dated post.
 */
function contradictedDateWarning(
  { post, context }: PostWithPredecessors,
  previous: PostWithPredecessors | undefined,
  result: ExportVerification,
): string | undefined {
  const at = context?.at ?? Number.NaN;
  const registered = result.members.find(({ agent }) => agent === post.author)?.issuedAt;
  if (isLater(Date.parse(registered ?? ""), at))
    return "This message's date is wrong: it is earlier than the author's registration with the server.";
  if (result.signaturesValid && isLater(at, Date.parse(result.existedBefore ?? "")))
    return "This message's date is wrong: it is later than the server's timestamp on this file.";
  if (previous?.context !== undefined && isLater(previous.context.at, at))
    return `This message is dated earlier than message ${previous.post.position + 1}, which is by the same author.`;
  return undefined;
}

/** A warning (`date`) or a note (`earlier-date`) about a post's date. */
export interface DateMark {
  readonly kind: "date" | "earlier-date";
  readonly text: string;
}

/** Returns a mark for each post whose date contradicts another date, keyed by the post's position. */
export function dateMarks(posts: readonly PostWithPredecessors[], result: ExportVerification): Map<number, DateMark> {
  const marks = new Map<number, DateMark>();
  /** The dates that neither the server nor their own author contradicts, keyed by post position. */
  const credible = new Map<number, number>();
  const lastOf = new Map<string, PostWithPredecessors>();
  for (const dated of posts) {
    const { post, context, follows } = dated;
    if (context === undefined) continue;
    const fault = contradictedDateWarning(dated, lastOf.get(post.author), result);
    lastOf.set(post.author, dated);
    if (fault !== undefined) {
      marks.set(post.position, { kind: "date", text: fault });
      continue;
    }
    credible.set(post.position, context.at);
    const earlier = follows.find((position) => isLater(credible.get(position) ?? Number.NaN, context.at));
    if (earlier === undefined) continue;
    const text = `Message ${post.position + 1} follows message ${earlier + 1}, but has an earlier date. One of the two dates is wrong, and the file does not show which.`;
    marks.set(post.position, { kind: "earlier-date", text });
  }
  return marks;
}
