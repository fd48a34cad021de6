/**
 * Determines why posts are missing between a view's rows (a *gap*), and finds unread posts that are *buried* in an
 * older page that is not loaded. If the user posts while there is a gap, readers see a note that the post was written
 * without seeing the missing ones, so the page must tell the user how to close the gap. Does no I/O.
 */
import type { StoredMemberInfo } from "./membership.js";
import type { ConversationSnapshot, Row } from "./types.js";
import { type ReceivedPost, unacceptedDevices } from "./unread.js";

interface LoadedPosts<Delivery extends ReceivedPost = ReceivedPost> {
  readonly rows: readonly Pick<Row, "followsGap">[];
  readonly entries: readonly ReceivedPost[];
  readonly preview: readonly ReceivedPost[];
  readonly hasOlder: boolean;
  readonly hasNewer: boolean;
  readonly members: readonly StoredMemberInfo[];
  readonly unread: ReadonlySet<string>;
  readonly allDeliveries: readonly Delivery[];
}

/**
 * Returns the first post that is unread or from an `unaccepted` device, if it is older than the
 * loaded `entries`.
 */
export function findUnreadBeforeWindow<Delivery extends ReceivedPost>(
  loaded: LoadedPosts<Delivery>,
  unaccepted = unacceptedDevices(loaded.members),
): Delivery | undefined {
  const { entries, hasOlder, hasNewer, unread, allDeliveries } = loaded;
  if (!hasOlder) return undefined;
  const first = allDeliveries.find(({ author, hash }) => unread.has(hash) || unaccepted.includes(author));
  if (first === undefined || entries.findLast(({ hash }) => hash === first.hash)) return undefined;
  if (!hasNewer) return first;
  // Newer posts are not loaded either, and a delivery does not include its history position. `first` is therefore known
  // to be older than the loaded entries only if a later unread delivery is among them.
  const hashes = new Set(entries.map(({ hash }) => hash));
  return allDeliveries.some(({ hash }) => hashes.has(hash) && unread.has(hash)) ? first : undefined;
}

/**
 * Returns the cause of the gap in the rows, if they have one. `unloadedUnread` is the result of
 * `findUnreadBeforeWindow`.
 */
export function gapReason(
  loaded: LoadedPosts & { readonly unloadedUnread: ReceivedPost | undefined },
): ConversationSnapshot["gap"] {
  if (loaded.unloadedUnread === undefined && !loaded.rows.some(({ followsGap }) => followsGap)) return undefined;
  if (findUnreadBeforeWindow(loaded, []) !== undefined) return "unread";
  // A gap left by an unaccepted device's posts is not closed by waiting or by loading an older page.
  return unacceptedDevices(loaded.members).length === 0 && loaded.preview.length > 0 ? "loading" : "hidden";
}
