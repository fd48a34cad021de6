/**
 * Detects when the posts shown above a reply, such as a "yes", are not the ones that it was answering. It compares them
 * with the post's *context*, the author's signed statement of which posts had reached them (decision 0090). Does no
 * I/O. Start at `postOrderMarks`.
 *
 * In this file, `anchor` is the index of the context's `after` post, or -1 for the start of the transcript. It is
 * unrelated to the specification's anchor.
 */
import type { PostContext } from "../content/read.js";
import type { AgentAddress } from "../types.js";
import type { Transcript } from "./transcript.js";
import type { MarkReason } from "./types.js";

/**
 * The reason why a post listed in a context was not found: it is absent (`missing`), or may be in a part of the history
 * that is not loaded (`unchecked`).
 */
type PostNotFoundReason = "missing" | "unchecked";

/**
 * Returns the marks (notes and warnings) that describe how a post's position differs from its context, the author's
 * statement of which posts they had seen. There are none if the other members' posts above it are exactly those that
 * the author had seen, in the same order.
 */
export function postOrderMarks(transcript: Transcript, index: number, context: PostContext | undefined): MarkReason[] {
  if (context === undefined) return marksWithoutContext(transcript, index);
  if (context.otherPosts) return [{ kind: "other-posts" }];
  // If posts are missing from the transcript above this one, a post that its context refers to may not have arrived
  // yet, so report `unchecked` rather than `missing`.
  const notFound = (kind: PostNotFoundReason): MarkReason[] => [
    { kind: transcript.isBelowGap(index) ? "unchecked" : kind },
  ];
  const anchor = indexOfAfterPost(transcript, index, context.after);
  if (typeof anchor === "string") return notFound(anchor);
  // The posts that the context lists as seen, or a post slipped in among them, may precede the loaded range.
  if (anchor < 0 && !transcript.hasFirstPost && (context.announced || context.meanwhile)) return notFound("unchecked");
  const announced = indexesOf(transcript, context.announced);
  const meanwhile = indexesOf(transcript, context.meanwhile);
  if (announced === undefined || meanwhile === undefined) return notFound("missing");
  // The post that a reply quotes counts as seen, or its author could accept an offer and deny having seen it.
  const quoted = context.replyTo === undefined ? undefined : transcript.indexOf(context.replyTo);
  const seen = new Set(quoted === undefined ? announced : [...announced, quoted]);
  return [
    ...marksForUnseenPostsAbove(transcript, index, anchor, seen),
    ...marksForSeenPostsBelow(transcript, index, [...announced, ...meanwhile]),
    ...marksForReorderedPosts(transcript, [anchor, ...announced]),
  ];
}

/**
 * Returns the indices of the earlier posts that a post's context refers to in `after`, `announced` or `replyTo`,
 * nearest first.
 */
export function referencedIndexes(transcript: Transcript, index: number, context: PostContext): number[] {
  const { after, announced = [], replyTo } = context;
  return [after, ...announced, replyTo]
    .flatMap((hash) => (hash ? (transcript.indexOf(hash) ?? []) : []))
    .filter((named) => named < index)
    .sort((one, other) => other - one);
}

/** Returns whether a mark (a note or warning on a post) can change as later posts arrive or change. */
export const dependsOnLaterPosts = ({ kind }: MarkReason): boolean =>
  kind === "missing" || kind === "overtaking" || kind === "unchecked";

const otherAuthors = (transcript: Transcript, index: number): AgentAddress[] =>
  transcript.authors.filter((author) => author !== transcript.at(index).author);

function indexOfAfterPost(transcript: Transcript, index: number, after: string | null): number | PostNotFoundReason {
  if (after === null) return -1;
  const named = transcript.indexOf(after);
  if (named !== undefined && named < index) return named;
  // An honest author's `after` is certified, so it cannot have been replaced and must precede the cut. That is not true
  // of the posts in the context's lists, whose absence is still a warning. A later post with that hash changes nothing,
  // or the author could put a warning on their own post afterwards, by having it certified.
  if (transcript.isExcerpt) return -1;
  if (named !== undefined) return "missing";
  if (transcript.hasFirstPost || transcript.isBelowGap(index)) return "missing";
  // The `after` post may precede the loaded range, or may not exist. That matters only if another member's post is
  // loaded above this one.
  const isBelowOthers = otherAuthors(transcript, index).some(
    (author) => transcript.previousIndexByAuthor(index, author) >= 0,
  );
  return isBelowOthers ? "unchecked" : -1;
}

/** Returns the index of each hash, or `undefined` if any of them is missing from the transcript. */
function indexesOf(transcript: Transcript, hashes: readonly string[] = []): number[] | undefined {
  const indexes = hashes.map((hash) => transcript.indexOf(hash));
  return indexes.every((index) => index !== undefined) ? indexes : undefined;
}

/**
 * Returns a `crossed` mark if a post appears below other members' posts that its author had not seen: those that follow
 * its context's `after` post (at index `anchor`) and are not in `seen`. The search uses the per-author index, because
 * scanning the range would take quadratic time for a long monologue.
 */
function marksForUnseenPostsAbove(
  transcript: Transcript,
  index: number,
  anchor: number,
  seen: ReadonlySet<number>,
): MarkReason[] {
  const unreached = otherAuthors(transcript, index).flatMap((author) => {
    let first = transcript.nextIndexByAuthor(anchor, author);
    while (seen.has(first)) first = transcript.nextIndexByAuthor(first, author);
    let last = transcript.previousIndexByAuthor(index, author);
    while (seen.has(last)) last = transcript.previousIndexByAuthor(last, author);
    return first < index ? [first, last] : [];
  });
  if (unreached.length === 0) return [];
  const first = transcript.postNumber(Math.min(...unreached));
  const last = transcript.postNumber(Math.max(...unreached));
  return [{ kind: "crossed", first, last }];
}

/**
 * Returns an `overtaking` mark if a post appears above any of the posts that its author had already been shown,
 * whose indices are `listed`.
 */
function marksForSeenPostsBelow(transcript: Transcript, index: number, listed: readonly number[]): MarkReason[] {
  const below = listed.filter((one) => one > index);
  return below.length === 0 ? [] : [{ kind: "overtaking", first: transcript.postNumber(Math.min(...below)) }];
}

/**
 * Returns a `reordered` mark if a post's author was shown posts in a different order from the transcript's. The mark
 * lists the range of posts that changed places.
 */
function marksForReorderedPosts(transcript: Transcript, shown: readonly number[]): MarkReason[] {
  const sorted = shown.toSorted((one, other) => one - other);
  const hasMoved = (one: number, place: number): boolean => one !== sorted[place];
  if (!shown.some(hasMoved)) return [];
  const moved = shown.slice(shown.findIndex(hasMoved), shown.findLastIndex(hasMoved) + 1);
  return [{ kind: "reordered", order: moved.map((one) => transcript.postNumber(one)) }];
}

/**
 * Returns a `no-context` mark for a post that does not record what its author had seen, if it is ambiguous which post
 * it replies to. That is the case if the previous post's author has posted at least twice since this author's last
 * post, because the later post could have been slipped in ahead of the reply.
 */
function marksWithoutContext(transcript: Transcript, index: number): MarkReason[] {
  if (index === 0) return [];
  const meant = transcript.previousIndexByAuthor(index - 1, transcript.at(index - 1).author);
  const lastOwn = transcript.previousIndexByAuthor(index, transcript.at(index).author);
  return meant > lastOwn ? [{ kind: "no-context", possibleReplyTo: transcript.postNumber(meant) }] : [];
}
