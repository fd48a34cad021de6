// Decides whether a record shows that the two users have agreed. Does no I/O.
import { readContent } from "@conclave/client";
import type { ConversationRecord } from "@conclave/client/cloudflare";
import type { Agreement, LiveDeal, Note } from "./types.ts";

/** Finds a new "I accept" that answers the other user's post directly above it, while that offer still stood. */
export function findAgreement(record: ConversationRecord, deal: LiveDeal, notes: Note[]): Agreement | undefined {
  const certifiedAt = (hash: string) => notes.find((note) => note.hash === hash)?.certifiedAt ?? Infinity;
  const changedAt = Math.max(deal.movedAt, ...deal.conversations.map(({ begunAt }) => begunAt));
  for (const [index, post] of record.posts.entries()) {
    const offer = record.posts[index - 1];
    if (!post.isNew || !post.isReliable || !offer?.isReliable || offer.from === post.from) continue;
    const { text, body, context } = readContent(post.content);
    if (body.length !== 1 || !/^I accept\.?$/i.test(text.trim())) continue;
    // Even a note, which leaves a post reliable, means that its author may have been answering something else.
    if (record.report.messages[index].marks.length > 0 || (context?.replyTo ?? offer.hash) !== offer.hash) continue;
    // The offer may have been withdrawn in another conversation.
    if (certifiedAt(offer.hash) < changedAt || certifiedAt(post.hash) > (deal.closedAt ?? Infinity)) continue;
    return { offer: offer.hash, acceptance: post.hash };
  }
}
