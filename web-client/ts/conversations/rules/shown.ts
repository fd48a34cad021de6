/**
 * A new post must stand for every post that its author was shown, or another member could change one that is not certified yet. This file
 * turns her rows into the fields of a *context*, which `rules/display/order.ts` checks (decision 0090). Does no I/O.
 */
import type { PostContext } from "../../rules/content/read.js";
import { announcedOf } from "../../rules/display/digest.js";
import { readingOf } from "../../rules/display/display.js";
import type { AgentAddress, HistoryEntry } from "../../rules/types.js";
import type { Doubts } from "./recollection.js";
import type { ShownPost } from "./rows.js";
import type { Row } from "./types.js";

/** `earlier` are the posts that the view has read above its rows. */
export function contextOfShown(
  shown: readonly Row[],
  own: AgentAddress,
  earlier: readonly HistoryEntry[] = [],
): Pick<PostContext, "after" | "announced"> {
  const settled = settledOf(shown);
  const rest = shown.slice(settled.length).filter(({ author }) => author !== own);
  return { after: afterOf(settled, own, earlier), ...(rest.length > 0 && { announced: announcedOf(rest) }) };
}

/**
 * She may have read a post that came while she wrote. A certified one stands above hers, and so marks it. An announced one could vanish,
 * and leave her "yes" unmarked below an older offer. `present` are the rows at the moment of sending.
 */
export function contextOfLater(
  shown: readonly Row[],
  present: readonly Row[],
  own: AgentAddress,
): Pick<PostContext, "meanwhile"> {
  const named = new Set(shown.map(({ hash }) => hash));
  const last = present.findLast(({ entry, author, hash }) => entry === undefined && author !== own && !named.has(hash));
  return last === undefined ? {} : { meanwhile: last.hash };
}

/** What a post must admit, if its author may remember other posts than its `shown` rows. */
export function contextOfDoubts(
  shown: readonly Row[],
  { changed, absent, hasBuried }: Doubts,
): Pick<PostContext, "otherPosts" | "meanwhile"> | undefined {
  // She may mean either version of a changed post. With the digest of one, its author could have that one certified.
  if (changed.length > 0 || hasBuried) return { otherPosts: true };
  const named = new Set(shown.map(({ hash }) => hash));
  const meanwhile = absent.findLast((hash) => !named.has(hash));
  return meanwhile === undefined ? undefined : { meanwhile };
}

/**
 * Whether the loaded posts of other members are all uncertified. A reader counts them from `after`, so an `after` that is too old would
 * make them look replaced.
 */
export function lacksAnchor(loaded: readonly ShownPost[], own: AgentAddress): boolean {
  const first = loaded.find(({ author }) => author !== own);
  return first !== undefined && "stage" in first;
}

/** The certified posts before the first gap. Only for these does one hash stand for all posts above it. */
function settledOf(shown: readonly Row[]): HistoryEntry[] {
  const settled: HistoryEntry[] = [];
  for (const { entry, followsGap } of shown) {
    if (entry === undefined || followsGap || !continues(settled, entry)) break;
    settled.push(entry);
  }
  return settled;
}

const continues = (entries: readonly HistoryEntry[], next: HistoryEntry): boolean =>
  entries.length === 0 || entries.at(-1)?.position === next.position - 1;

function afterOf(settled: readonly HistoryEntry[], own: AgentAddress, earlier: readonly HistoryEntry[]): string | null {
  const entries = settled[0] && continues(earlier, settled[0]) ? [...earlier, ...settled] : settled;
  const theirs = entries.findLast(({ author }) => author !== own);
  if (theirs !== undefined) return theirs.hash;
  // The page has only own posts, and the last of them says what was shown before.
  const mine = entries.at(-1);
  return (mine && readingOf(mine.content).context?.after) ?? null;
}
