/**
 * Decides which posts are unread, and which deliveries to acknowledge once the user has read them. A post can be read
 * before or after it is certified, but must count as unread only once. Does no I/O.
 *
 * A certified post is unread until its *delivery* (its entry in the inbox) is acknowledged, unless it was read earlier.
 * An uncertified, or *announced*, post has no delivery yet, so it is unread until its hash is stored as *seen*.
 */
import type { AgentAddress } from "../../rules/types.js";
import { isViewerDevice, type StoredMemberInfo, type Viewer } from "./membership.js";

/** The fields of a received post that are needed to decide whether it is unread. */
export interface ReceivedPost {
  readonly author: AgentAddress;
  readonly hash: string;
}

/** The stored read state of one conversation. */
export interface ReadState<Delivery extends ReceivedPost> {
  /** The unacknowledged deliveries, oldest first. */
  readonly deliveries: readonly Delivery[];
  /** The hashes of the posts that were read before they were certified. */
  readonly seen: ReadonlySet<string>;
}

/** Returns the member devices that have not been accepted yet, and whose posts are therefore hidden. */
export const unacceptedDevices = (members: readonly StoredMemberInfo[]): AgentAddress[] =>
  members.flatMap(({ agent, device }) => (device === "unaccepted" ? [agent] : []));

/**
 * Filters out the posts of devices that have not been accepted yet. Those posts have no rows, so the user cannot read
 * them.
 */
export function withoutUnacceptedAuthors<Post extends Pick<ReceivedPost, "author">>(
  posts: readonly Post[],
  members: readonly StoredMemberInfo[],
): readonly Post[] {
  const held = unacceptedDevices(members);
  return held.length === 0 ? posts : posts.filter(({ author }) => !held.includes(author));
}

/** Returns the hashes of the unread posts. */
export function unreadHashes(
  { deliveries, seen }: ReadState<ReceivedPost>,
  pending: readonly ReceivedPost[],
  members: readonly StoredMemberInfo[],
  viewer: Viewer,
): Set<string> {
  const own = members.flatMap((member) => (isViewerDevice(member, viewer) ? [member.agent] : []));
  const unread = withoutUnacceptedAuthors([...deliveries, ...pending], members).filter(
    ({ author, hash }) => !own.includes(author) && !seen.has(hash),
  );
  return new Set(unread.map(({ hash }) => hash));
}

/**
 * Returns the hashes to store as seen and the deliveries to acknowledge once the user has read the posts whose hashes
 * are in `read`. Every other unread post stays unread, or the user's next post would claim that they had seen it.
 */
export function planMarkRead<Delivery extends ReceivedPost>(
  read: ReadonlySet<string>,
  { unread, deliveries }: { readonly unread: ReadonlySet<string>; readonly deliveries: readonly Delivery[] },
): { see: string[]; acknowledge: Delivery[] } {
  const delivered = new Set(deliveries.map(({ hash }) => hash));
  return {
    see: [...read].filter((hash) => unread.has(hash) && !delivered.has(hash)),
    // Include the deliveries that do not count as unread, such as those from the user's other devices.
    acknowledge: deliveries.filter(({ hash }) => read.has(hash) || !unread.has(hash)),
  };
}
