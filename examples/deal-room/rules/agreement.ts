// Decides whether a record shows that the two users have agreed. Does no I/O.
import { readContent } from "@conclave/client";
import type { ConversationRecord } from "@conclave/client/cloudflare";
import type { Ledger } from "./ledger.ts";
import type { Agreement } from "./types.ts";

/** Matches a whole post, so that a condition, a negation or a question never counts. */
const ACCEPTANCE = /^\s*(yes[,.!]? )?(I accept( (your|the|this) offer)?|accepted)[.!]?\s*$/i;

/** Returns when a device stopped being active. A retirement's time is rounded down, and a suspension has none. */
function activeUntil({ result }: ConversationRecord["report"], device: string): number {
  const signer = result?.signaturesValid ? result.states.find(({ agent }) => agent === device) : undefined;
  if (signer?.state === "active") return Infinity;
  return signer?.since ? Date.parse(signer.since) + 1_000 : 0;
}

/** Finds a new acceptance that answers the other user's latest post. Events after its certification do not count. */
export function findAgreement({ address, posts, report }: ConversationRecord, ledger: Ledger): Agreement | undefined {
  for (const [index, post] of posts.entries()) {
    const offer = posts.slice(0, index).findLast(({ from }) => from !== post.from);
    const { text, body, context } = readContent(post.content);
    if (!post.isNew || body.length !== 1 || !ACCEPTANCE.test(text)) continue;
    if (!offer?.isReliable || ACCEPTANCE.test(readContent(offer.content).text)) continue;
    if (!post.isReliable || (context?.replyTo ?? offer.hash) !== offer.hash) continue;
    // Even a note, which leaves a post reliable, means that its author may have been answering something else.
    if (report.messages.slice(posts.indexOf(offer) + 1, index + 1).some(({ marks }) => marks.length > 0)) continue;
    if (ledger.didOfferStand(address, offer.hash, post.hash, activeUntil(report, offer.author)))
      return { offer: offer.hash, acceptance: post.hash };
  }
}
