/**
 * The posts above a "yes" are not always those that it answered. This file compares them with the post's *context*, in which its author
 * says what she was shown (decision 0090). Does no I/O. Start at `orderMarks`.
 *
 * The *anchor* is the index of the post that the context names as `after`, or -1 for the start of the transcript.
 */
import type { AnnouncedPosts, PostContext } from "../content/read.js";
import type { AgentAddress } from "../types.js";
import { commonPrefixLength } from "../util/common_prefix.js";
import { announcedOf, countOf } from "./digest.js";
import type { Transcript, TranscriptPost } from "./transcript.js";
import type { PostMark } from "./types.js";

/** Without a limit, each post of a liar could make its reader hash the whole history. */
const ANNOUNCED_POSTS_MAX = 1_024;

/** Why the posts that an author was shown are not found. */
type Mismatch = "other-posts" | "missing" | "unchecked";

/** Returns no mark if the others' posts above a post are exactly those that its author was shown. */
export function orderMarks(transcript: Transcript, index: number, context: PostContext | undefined): PostMark[] {
  if (context === undefined) return marksWithoutContext(transcript, index);
  if (context.otherPosts) return [{ kind: "other-posts" }];
  // What the gap lacks may still come.
  const failed = (kind: Mismatch): PostMark[] => [{ kind: transcript.isBelowGap(index) ? "unchecked" : kind }];
  const anchor = anchorOf(transcript, index, context);
  if (typeof anchor === "string") return failed(anchor);
  const shown = context.announced ? findAnnounced(transcript, anchor, context.announced) : [];
  if (typeof shown === "string") return failed(shown);
  // She may or may not have read that post, so hers is marked wherever it stands.
  const later = context.meanwhile === undefined ? [] : [transcript.indexOf(context.meanwhile) ?? anchor];
  if (later.some((one) => one <= anchor)) return failed("missing");
  return [...crossing(transcript, index, anchor, context), ...overtaking(transcript, index, [...shown, ...later])];
}

/** Returns the indexes of the posts above a post that its context names, the nearest first. */
export function followedBy(transcript: Transcript, index: number, context: PostContext): number[] {
  const { announced, replyTo } = context;
  const anchor = anchorOf(transcript, index, context);
  const shown = typeof anchor === "number" && announced ? findAnnounced(transcript, anchor, announced) : [];
  return [anchor, shown, replyTo && transcript.indexOf(replyTo)]
    .flat()
    .filter((one): one is number => typeof one === "number" && one >= 0 && one < index)
    .sort((one, other) => other - one);
}

/** Whether a mark can change with the posts below its own. */
export const dependsOnLaterPosts = ({ kind }: PostMark): boolean =>
  kind === "other-posts" || kind === "missing" || kind === "overtaking" || kind === "unchecked";

const othersOf = (transcript: Transcript, index: number): AgentAddress[] =>
  transcript.authors.filter((author) => author !== transcript.at(index).author);

function anchorOf(
  transcript: Transcript,
  index: number,
  { after, announced, meanwhile }: PostContext,
): number | Mismatch {
  const named = after === null ? undefined : transcript.indexOf(after);
  if (named !== undefined) return named < index ? named : "missing";
  if (after !== null && (transcript.hasStart || transcript.isBelowGap(index))) return "missing";
  if (transcript.hasStart) return -1;
  if (announced !== undefined || meanwhile !== undefined) return "unchecked";
  // The named post may be above the loaded ones, or nowhere. That matters once another member's post stands in its place.
  const isBelowOthers = othersOf(transcript, index).some((author) => transcript.above(index, author) >= 0);
  return after !== null && isBelowOthers ? "unchecked" : -1;
}

/** Returns the indexes of the posts that a digest stands for. */
function findAnnounced(transcript: Transcript, anchor: number, announced: AnnouncedPosts): number[] | Mismatch {
  const total = countOf(announced);
  if (total > ANNOUNCED_POSTS_MAX) return "unchecked";
  const found = transcript.authors.flatMap((author) => transcript.below(anchor, author, announced.posts[author] ?? 0));
  if (found.length < total) return "missing";
  const posts = found.map((index) => transcript.at(index));
  if (matches(announced, posts)) return found;
  // This reader may have dropped a notice that the author got, so only certified posts show a replacement.
  return posts.every(({ position }) => position !== undefined) ? "other-posts" : "missing";
}

/** A view asks again at each signature, and mostly about the same posts. */
const compared = new WeakMap<AnnouncedPosts, { readonly hashes: readonly string[]; readonly isSame: boolean }>();

function matches(announced: AnnouncedPosts, posts: readonly TranscriptPost[]): boolean {
  const hashes = posts.map(({ hash }) => hash);
  const last = compared.get(announced);
  if (last !== undefined && commonPrefixLength(last.hashes, hashes) === hashes.length) return last.isSame;
  const isSame = announcedOf(posts).digest === announced.digest;
  compared.set(announced, { hashes, isSame });
  return isSame;
}

/** Marks a post if others wrote more above it than its author had seen. */
function crossing(transcript: Transcript, index: number, anchor: number, { announced }: PostContext): PostMark[] {
  const unseen = othersOf(transcript, index).flatMap((author) => {
    const seen = announced?.posts[author] ?? 0;
    const first = transcript.below(anchor, author, seen + 1)[seen];
    return first !== undefined && first < index ? [first, transcript.above(index, author)] : [];
  });
  if (unseen.length === 0) return [];
  const [first, last] = [Math.min(...unseen), Math.max(...unseen)].map((one) => transcript.numberOf(one));
  return [{ kind: "crossed", first, last }];
}

/** Marks a post that stands above one which its author had seen. */
function overtaking(transcript: Transcript, index: number, shown: readonly number[]): PostMark[] {
  const below = shown.filter((one) => one > index);
  return below.length === 0 ? [] : [{ kind: "overtaking", first: transcript.numberOf(Math.min(...below)) }];
}

/** A post that is slipped in before a reply leaves two of its author's posts where the reader expects one. */
function marksWithoutContext(transcript: Transcript, index: number): PostMark[] {
  if (index === 0) return [];
  const meant = transcript.above(index - 1, transcript.at(index - 1).author);
  const lastOwn = transcript.above(index, transcript.at(index).author);
  return meant > lastOwn ? [{ kind: "no-context", meant: transcript.numberOf(meant) }] : [];
}
