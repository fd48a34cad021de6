/**
 * Computes the fields of a new post's *context* from a view's rows. The context must list every uncertified post that
 * the author was shown and has not set aside, or another member could change such a post unnoticed.
 * `rules/display/post_order_warnings.ts` checks contexts (decision 0090). Does no I/O.
 */
import { LISTED_POSTS_MAX, type PostContext } from "../../rules/content/read.js";
import { readContentCached } from "../../rules/display/display.js";
import type { AgentAddress, HistoryEntry } from "../../rules/types.js";
import type { ShownPostDiscrepancies } from "./shown_post_log.js";
import type { Row } from "../../conversations/rules/types.js";

/**
 * A certified post that a context can refer to in its `after` field. Position -1 with a `null` hash denotes the start
 * of the conversation.
 */
export interface PostRef {
  readonly position: number;
  readonly hash: string | null;
}

/** The start of the conversation, used in place of a post when the author has not been shown any certified post. */
export const START: PostRef = { position: -1, hash: null };

/** What a view knows about the posts that the author of a new post was shown. */
export interface PostContextInputs extends ShownPostDiscrepancies {
  readonly own: AgentAddress;
  /** The rows that the author had been shown when they started typing. */
  readonly reached: readonly Row[];
  /**
   * For a restored draft, the last certified post that the author had been shown when they started typing. The rows
   * from that moment are no longer available, so `reached` holds the current rows, and only those up to this post
   * count.
   */
  readonly reachedUpTo?: PostRef | undefined;
  /** All rows at the moment of sending. */
  readonly present: readonly Row[];
  /** The hashes of the posts that the author has set aside. `reached` and `absent` may date from before that. */
  readonly setAside: ReadonlySet<string>;
  /** The posts just before the first row that the view has read from the store but does not display. */
  readonly earlier: readonly HistoryEntry[];
  /** Whether an invitation has previewed a post that has not arrived yet, and therefore has no hash to list. */
  readonly awaitsFirstPost: boolean;
  /** The post immediately before the first unread post, if that unread post is in an older page that is not loaded. */
  readonly lastRead: PostRef | undefined;
}

/** Returns the fields of a new post's context that describe what its author was shown. */
export function buildPostContext(facts: PostContextInputs): Omit<PostContext, "at" | "replyTo"> {
  const shown = facts.reachedUpTo ? truncateContextInputs(facts.reachedUpTo, facts) : facts;
  const { own, reached, present, absent, changed, awaitsFirstPost } = shown;
  const after = lastSeenCertifiedHash(shown);
  const isCited = (hash: string): boolean => !facts.setAside.has(hash);
  const announced = othersUncertifiedHashes(reached, own).filter(isCited);
  // List every uncertified post that was shown, even one that arrived after the author started typing. Otherwise it
  // could be withdrawn, and a "yes" to it would appear to accept an older offer, with no warning. A certified post that
  // arrived that late need not be listed, because it precedes the new post in the history, so readers see a note about
  // it anyway.
  const listed = new Set([...announced, ...othersUncertifiedHashes(present, own), ...absent].filter(isCited));
  // If a post was replaced after it was shown, the author may be replying to either version. List neither, because a
  // dishonest member could get the listed version certified. A post that cannot be listed needs the same warning.
  if (changed.length > 0 || awaitsFirstPost || listed.size > LISTED_POSTS_MAX) return { after, otherPosts: true };
  return { after, announced, meanwhile: [...listed].slice(announced.length) };
}

/**
 * Returns the last certified post before the first gap in `shown`, or `START` if there is none. This is the latest post
 * that a context can refer to as `after`.
 */
export function lastCertifiedBeforeGap(shown: readonly Row[]): PostRef {
  const { position, hash } = certifiedPostsBeforeGap(shown).at(-1) ?? START;
  return { position, hash };
}

/** Returns a copy of `shown` in which nothing after `limit` counts as having reached the author. */
function truncateContextInputs(limit: PostRef, shown: PostContextInputs): PostContextInputs {
  const reached = shown.reached.filter(({ entry }) => entry !== undefined && entry.position <= limit.position);
  // Make the context's `after` stop at `limit`. `lastSeenCertifiedHash` never returns a post beyond `lastRead`, and
  // falls back to `lastRead` if no rows remain, so use `limit` as `lastRead` in two cases: if it is earlier than
  // `lastRead`, or if there is no `lastRead` and `limit` is older than the loaded rows.
  const isAboveRows = limit.position < (shown.present[0]?.entry?.position ?? -Infinity);
  const namesLimit = shown.lastRead ? limit.position < shown.lastRead.position : isAboveRows;
  return { ...shown, reached, lastRead: namesLimit ? limit : shown.lastRead };
}

/** Returns the hashes of the other members' uncertified rows. */
const othersUncertifiedHashes = (rows: readonly Row[], own: AgentAddress): string[] =>
  rows.filter(({ entry, author }) => entry === undefined && author !== own).map(({ hash }) => hash);

/**
 * Returns the certified posts before the first gap in `shown`. Only within this unbroken run can one post's hash stand
 * for all the posts before it.
 */
function certifiedPostsBeforeGap(shown: readonly Row[]): HistoryEntry[] {
  const settled: HistoryEntry[] = [];
  for (const { entry, followsGap } of shown) {
    if (entry === undefined || followsGap || !isNextEntry(settled, entry)) break;
    settled.push(entry);
  }
  return settled;
}

const isNextEntry = (entries: readonly HistoryEntry[], next: HistoryEntry): boolean =>
  entries.length === 0 || entries.at(-1)?.position === next.position - 1;

function lastSeenCertifiedHash({ own, reached, earlier, lastRead }: PostContextInputs): string | null {
  const settled = certifiedPostsBeforeGap(reached);
  // Compare positions instead of relying on `followsGap`, which is not set on rows that were shown while the store was
  // still being verified at startup.
  if (lastRead && (settled.at(-1)?.position ?? Infinity) > lastRead.position) return lastRead.hash;
  const entries = settled[0] && isNextEntry(earlier, settled[0]) ? [...earlier, ...settled] : settled;
  const theirs = entries.findLast(({ author }) => author !== own);
  if (theirs !== undefined) return theirs.hash;
  // All loaded posts are this agent's own, so reuse `after` from the context of the last one.
  const mine = entries.at(-1);
  return (mine && readContentCached(mine.content).context?.after) ?? null;
}
