/**
 * Determines why posts are missing between a view's rows (a *gap*), and finds unread posts that are *buried* in an
 * older page that is not loaded. If the user posts while there is a gap, readers see a note that the post was written
 * without seeing the missing ones, so the page must tell the user how to close the gap. Does no I/O.
 */
import type { StoredMemberInfo } from "./membership.js";
import type { ServedConversation } from "./served.js";
import type { ConversationSnapshot, Row } from "./types.js";
import { type ReceivedPost, unacceptedDevices } from "./unread.js";

interface LoadedPosts<Delivery extends ReceivedPost = ReceivedPost> {
  readonly entries: readonly ReceivedPost[];
  readonly hasOlder: boolean;
  readonly members: readonly StoredMemberInfo[];
  readonly unread: ReadonlySet<string>;
  readonly allDeliveries: readonly Delivery[];
}

/**
 * Returns the first post that is unread or from an `unaccepted` device, unless it is among the loaded `entries` or no
 * older posts exist. If newer posts are not loaded either, it may be one of those, so the caller must check its
 * position.
 */
export function findUnloadedUnread<Delivery extends ReceivedPost>(
  { entries, hasOlder, members, unread, allDeliveries }: LoadedPosts<Delivery>,
  unaccepted = unacceptedDevices(members),
): Delivery | undefined {
  if (!hasOlder) return undefined;
  const first = allDeliveries.find(({ author, hash }) => unread.has(hash) || unaccepted.includes(author));
  return first && entries.findLast(({ hash }) => hash === first.hash) ? undefined : first;
}

/** Returns the cause of the gap in a conversation's rows, if they have one. */
export function gapReason(
  { unloaded, members, posts }: Pick<ServedConversation, "unloaded" | "members" | "posts">,
  rows: readonly Pick<Row, "followsGap">[],
): ConversationSnapshot["gap"] {
  if (unloaded === undefined && !rows.some(({ followsGap }) => followsGap)) return undefined;
  if (unloaded?.hasUnread) return "unread";
  // A gap left by an unaccepted device's posts is not closed by waiting or by loading an older page.
  return unacceptedDevices(members).length === 0 && posts.at(-1)?.isPreview ? "loading" : "hidden";
}
