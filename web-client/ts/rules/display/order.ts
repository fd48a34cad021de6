/**
 * The posts above a "yes" are not always those that it answered. This file compares them with the post's *context*, in
 * which its author signs which posts had reached them (decision 0090). Does no I/O. Start at `orderMarks`.
 *
 * The *anchor* is the index of the post that the context names as `after`, or -1 for the start of the transcript.
 */
import type { PostContext } from "../content/read.js";
import type { AgentAddress } from "../types.js";
import type { Transcript } from "./transcript.js";
import type { PostMark } from "./types.js";

/** Why a post that a context names was not found: it is absent, or may be in a part that is not loaded. */
type NotFound = "missing" | "unchecked";

/** Returns no mark if the other members' posts above a post are exactly those that had reached its author, in order. */
export function orderMarks(transcript: Transcript, index: number, context: PostContext | undefined): PostMark[] {
  if (context === undefined) return marksWithoutContext(transcript, index);
  if (context.otherPosts) return [{ kind: "other-posts" }];
  // Below a gap, the post may be among those that have not arrived yet.
  const notFound = (kind: NotFound): PostMark[] => [{ kind: transcript.isBelowGap(index) ? "unchecked" : kind }];
  const anchor = anchorOf(transcript, index, context.after);
  if (typeof anchor === "string") return notFound(anchor);
  // The listed posts, or one that was slipped in among them, may be above the loaded ones.
  if (anchor < 0 && !transcript.hasStart && (context.announced || context.meanwhile)) return notFound("unchecked");
  const announced = indexesOf(transcript, context.announced);
  const meanwhile = indexesOf(transcript, context.meanwhile);
  if (announced === undefined || meanwhile === undefined) return notFound("missing");
  return [
    ...crossing(transcript, index, anchor, new Set(announced)),
    ...overtaking(transcript, index, [...announced, ...meanwhile]),
    ...reordering(transcript, [anchor, ...announced]),
  ];
}

/** Returns the indexes of the posts above a post that its context says it follows, the nearest first. */
export function followedBy(transcript: Transcript, index: number, context: PostContext): number[] {
  const { after, announced = [], replyTo } = context;
  return [after, ...announced, replyTo]
    .flatMap((hash) => (hash ? (transcript.indexOf(hash) ?? []) : []))
    .filter((named) => named < index)
    .sort((one, other) => other - one);
}

/** Whether a mark can change with the posts below its own. */
export const dependsOnLaterPosts = ({ kind }: PostMark): boolean =>
  kind === "missing" || kind === "overtaking" || kind === "unchecked";

const othersOf = (transcript: Transcript, index: number): AgentAddress[] =>
  transcript.authors.filter((author) => author !== transcript.at(index).author);

function anchorOf(transcript: Transcript, index: number, after: string | null): number | NotFound {
  if (after === null) return -1;
  const named = transcript.indexOf(after);
  if (named !== undefined) return named < index ? named : "missing";
  if (transcript.hasStart || transcript.isBelowGap(index)) return "missing";
  // The named post may be above the loaded ones, or nowhere. That only matters below a post of another member.
  const isBelowOthers = othersOf(transcript, index).some((author) => transcript.above(index, author) >= 0);
  return isBelowOthers ? "unchecked" : -1;
}

/** Returns the index of each hash, or `undefined` if the transcript lacks any of them. */
function indexesOf(transcript: Transcript, hashes: readonly string[] = []): number[] | undefined {
  const indexes = hashes.map((hash) => transcript.indexOf(hash));
  return indexes.every((index) => index !== undefined) ? indexes : undefined;
}

/**
 * Marks a post if other members' posts stand between it and its anchor, and are not `announced`. The search goes by
 * author, because a scan of that range would make a long monologue take quadratic time.
 */
function crossing(transcript: Transcript, index: number, anchor: number, announced: ReadonlySet<number>): PostMark[] {
  const unreached = othersOf(transcript, index).flatMap((author) => {
    let first = transcript.below(anchor, author);
    while (announced.has(first)) first = transcript.below(first, author);
    let last = transcript.above(index, author);
    while (announced.has(last)) last = transcript.above(last, author);
    return first < index ? [first, last] : [];
  });
  if (unreached.length === 0) return [];
  const first = transcript.numberOf(Math.min(...unreached));
  const last = transcript.numberOf(Math.max(...unreached));
  return [{ kind: "crossed", first, last }];
}

/** Marks a post that stands above one of the posts that its context lists. */
function overtaking(transcript: Transcript, index: number, listed: readonly number[]): PostMark[] {
  const below = listed.filter((one) => one > index);
  return below.length === 0 ? [] : [{ kind: "overtaking", first: transcript.numberOf(Math.min(...below)) }];
}

/** Marks a post whose author was shown posts in another order. The mark names those that have changed places. */
function reordering(transcript: Transcript, shown: readonly number[]): PostMark[] {
  const sorted = shown.toSorted((one, other) => one - other);
  const hasMoved = (one: number, place: number): boolean => one !== sorted[place];
  if (!shown.some(hasMoved)) return [];
  const moved = shown.slice(shown.findIndex(hasMoved), shown.findLastIndex(hasMoved) + 1);
  return [{ kind: "reordered", order: moved.map((one) => transcript.numberOf(one)) }];
}

/** A post that is slipped in before a reply leaves two of its author's posts where the reader expects one. */
function marksWithoutContext(transcript: Transcript, index: number): PostMark[] {
  if (index === 0) return [];
  const meant = transcript.above(index - 1, transcript.at(index - 1).author);
  const lastOwn = transcript.above(index, transcript.at(index).author);
  return meant > lastOwn ? [{ kind: "no-context", meant: transcript.numberOf(meant) }] : [];
}
