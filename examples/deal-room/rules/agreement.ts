// Decides whether a record shows that the two users have agreed. Does no I/O.
import { readContent } from "@conclave/client";
import type { ConversationRecord } from "@conclave/client/cloudflare";
import type { Ledger } from "./ledger.ts";
import type { Agreement } from "./types.ts";

/** Finds a new "I accept" that answers the other user's post directly above it. Later events do not affect that. */
export function findAgreement({ address, posts, report }: ConversationRecord, ledger: Ledger): Agreement | undefined {
  for (const [index, post] of posts.entries()) {
    const offer = posts[index - 1];
    if (!post.isNew || !post.isReliable || !offer?.isReliable || offer.from === post.from) continue;
    const { text, body, context } = readContent(post.content);
    if (body.length !== 1 || !/^I accept\.?$/i.test(text.trim())) continue;
    // Even a note, which leaves a post reliable, means that its author may have been answering something else.
    if (report.messages[index].marks.length > 0 || (context?.replyTo ?? offer.hash) !== offer.hash) continue;
    if (ledger.didOfferStand(address, offer.hash, post.hash)) return { offer: offer.hash, acceptance: post.hash };
  }
}
