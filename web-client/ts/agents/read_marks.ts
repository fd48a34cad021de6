/** Reads the posts around a received message, so that a program learns what a view or a report would say about it. */
import type { Endpoint } from "../endpoint/endpoint.js";
import { buildPostDisplay } from "../rules/display/display.js";
import { Transcript } from "../rules/display/transcript.js";
import type { PostDisplay } from "../rules/display/types.js";
import type { Address, HistoryEntry, Message } from "../rules/types.js";
import { needsEarlierPosts, needsLaterPosts, POSTS_ABOVE, POSTS_BELOW } from "./rules/display_range.js";

/**
 * Returns a message's marks (notes and warnings on how it could be misread) and the post that it quotes, as a view
 * would show them. `serve` passes both to its handler, so call this only for a message from `messages()` or `inbox()`.
 *
 * It reads at most 128 earlier and 32 later certified posts. The quotation is `not-shown` if the quoted post is older,
 * or if its author is blocked.
 *
 * @example
 * ```ts
 * const { marks } = await readMarks(endpoint, message);
 * if (marks.length === 0) console.log(contentText(message.content));
 * ```
 *
 * @throws {@link client!ConclaveError ConclaveError} `not-found` if the conversation has been forgotten, and the other
 *   errors of `Endpoint.proof`.
 */
export async function readMarks(
  endpoint: Endpoint,
  { address, author, postId }: Message,
): Promise<Pick<PostDisplay, "marks" | "quotation">> {
  const post = await endpoint.proof(address, postId, { author });
  const { position } = post;
  let above: readonly HistoryEntry[] = [];
  for (const count of POSTS_ABOVE) {
    if (!needsEarlierPosts(post, above)) break;
    above = [...(await readRange(endpoint, address, position - count, position - above.length)), ...above];
  }
  const end = position + 1 + (needsLaterPosts(post, above) ? POSTS_BELOW : 0);
  const transcript = new Transcript().update([
    ...above,
    post,
    ...(await readRange(endpoint, address, position + 1, end)),
  ]);
  const { marks, quotation } = buildPostDisplay(transcript, above.length, () => "active");
  const isHidden =
    typeof quotation === "object" &&
    ![author, endpoint.address].includes(quotation.author) &&
    (await endpoint.contacts()).some(
      ({ agent, contactStatus }) => agent === quotation.author && contactStatus === "blocked",
    );
  return { marks, quotation: isHidden ? "not-shown" : quotation };
}

/** Returns the hash of the post just before a certified one, or `null` if that is the conversation's first post. */
export async function readPreviousHash(
  endpoint: Endpoint,
  { address, author, postId }: Pick<Message, "address" | "author" | "postId">,
): Promise<string | null> {
  const { position } = await endpoint.proof(address, postId, { author });
  const [previous] = await readRange(endpoint, address, position - 1, position);
  return previous?.hash ?? null;
}

/** Returns the posts from position `start` (inclusive) to `end` (exclusive). Either bound may be out of range. */
async function readRange(
  endpoint: Endpoint,
  address: Address,
  start: number,
  end: number,
): Promise<readonly HistoryEntry[]> {
  const after = Math.max(start, 0);
  if (end <= after) return [];
  const { entries, next } = await endpoint.history(address, { after, limit: end - after });
  // An unreleased snapshot would eventually evict one that the app is still reading.
  if (next !== undefined) endpoint.releaseHistory(next);
  return entries;
}
