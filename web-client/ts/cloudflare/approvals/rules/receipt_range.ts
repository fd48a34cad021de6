/** Chooses the posts that a receipt includes. */
import { PROPOSAL_LIMITS } from "../../../agents/rules/order_posts.js";
import type { PostContext } from "../../../rules/content/read.js";

interface CandidatePost {
  hash: string;
  position: number;
  author: string;
  context: PostContext | undefined;
}

/** The positions of a receipt's first and last posts. */
interface ReceiptRange {
  from: number;
  to: number;
}

/**
 * Widens `range` until it includes every post among `entries` that its posts cite, because a receipt without them would
 * carry a warning. For example, a quick "Yes" lists the posts that were on the screen but not yet certified.
 *
 * `isMissingPost` says that a listed post is not among `entries`, perhaps because it is still uncertified.
 */
export function widenToCitedPosts(
  range: ReceiptRange,
  entries: readonly CandidatePost[],
): ReceiptRange & { isMissingPost: boolean } {
  const included = entries.filter(({ position }) => range.from <= position && position <= range.to);
  const cited = entries.filter((entry) => included.some((post) => cites(post, entry))).map(({ position }) => position);
  const wider = { from: Math.min(range.from, ...cited), to: Math.max(range.to, ...cited) };
  const distance = wider.to - wider.from;
  if (distance > range.to - range.from && distance <= PROPOSAL_LIMITS.posts) return widenToCitedPosts(wider, entries);
  const isMissingPost = included
    .flatMap(shownPostHashes)
    .some((listed) => !entries.some(({ hash }) => hash === listed));
  return { ...range, isMissingPost };
}

/** Returns the hashes of the uncertified posts that a post's author had been shown. */
const shownPostHashes = ({ context }: CandidatePost) => [...(context?.announced ?? []), ...(context?.meanwhile ?? [])];

function cites(post: CandidatePost, { hash, author }: CandidatePost): boolean {
  // An excerpt may leave out the `after` post, even if it is also the one that is replied to.
  if (hash === post.context?.replyTo && hash !== post.context.after) return true;
  // Only a modified client lists its own posts, for example to get a later "I cancel that" into the receipt.
  return author !== post.author && shownPostHashes(post).includes(hash);
}
