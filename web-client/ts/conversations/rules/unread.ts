/**
 * A person can read a post before or after it is certified, and it must count as unread only once. This file decides which posts are
 * unread, and which deliveries a reader has finished. Unless it was read before, a certified post is unread until its *delivery*, its entry in the inbox, is
 * acknowledged. An uncertified, or *announced*, post has no delivery yet, so it is unread until its hash is stored as *seen*. Does no I/O.
 */
import type { PostEvent } from "../../rules/events.js";
import type { AgentAddress } from "../../rules/types.js";
import { isOwn, type MemberFacts, type Viewer } from "./membership.js";
import type { Row } from "./types.js";

/** A post that may be unread. */
export interface Arrival {
  readonly author: AgentAddress;
  readonly hash: string;
}

/** What a store knows about the reading of one conversation. */
export interface ReadMarks<Delivery extends Arrival> {
  /** The unacknowledged deliveries, oldest first. */
  readonly deliveries: readonly Delivery[];
  /** The hashes of the posts that were read before they were certified. */
  readonly seen: ReadonlySet<string>;
}

/** The devices that wait to be accepted. */
export const heldOf = (members: readonly MemberFacts[]): AgentAddress[] =>
  members.flatMap(({ agent, device }) => (device === "unaccepted" ? [agent] : []));

/** The posts of a device that waits to be accepted have no row, so nobody can read them. */
export function readable<Post extends Pick<Arrival, "author">>(
  posts: readonly Post[],
  members: readonly MemberFacts[],
): readonly Post[] {
  const held = heldOf(members);
  return held.length === 0 ? posts : posts.filter(({ author }) => !held.includes(author));
}

/** Returns the hashes of the unread posts. */
export function unreadOf(
  { deliveries, seen }: ReadMarks<Arrival>,
  pending: readonly PostEvent[],
  members: readonly MemberFacts[],
  viewer: Viewer,
): Set<string> {
  const own = members.flatMap((member) => (isOwn(member, viewer) ? [member.agent] : []));
  const unread = readable([...deliveries, ...pending], members).filter(
    ({ author, hash }) => !own.includes(author) && !seen.has(hash),
  );
  return new Set(unread.map(({ hash }) => hash));
}

/** The loaded rows, and the deliveries that were in the inbox before the history was read. */
interface Loaded<Delivery> {
  readonly rows: readonly Row[];
  readonly hasNewer: boolean;
  readonly deliveries: readonly Delivery[];
}

/** What to store when a person has read the rows with these hashes. The pages before the loaded rows count as read too. */
export function marksFor<Delivery extends Arrival>(
  read: ReadonlySet<string>,
  { rows, hasNewer, deliveries }: Loaded<Delivery>,
): { see: string[]; acknowledge: Delivery[] } {
  const delivered = new Set(deliveries.map(({ hash }) => hash));
  // An announced post has no delivery. Nor has one that was certified between the reads of the inbox and of the history.
  const undelivered = rows.filter(({ hash, isUnread }) => isUnread && read.has(hash) && !delivered.has(hash));
  // The loaded posts that the person was not shown stay unread.
  const unseen = new Set(rows.filter(({ hash }) => !read.has(hash)).map(({ hash }) => hash));
  // She may have read newer rows before a jump. Those say nothing about the posts between the two pages.
  const reached = new Set(rows.filter(({ hash }) => read.has(hash)).map(({ hash }) => hash));
  const end = hasNewer ? deliveries.findLastIndex(({ hash }) => reached.has(hash)) + 1 : deliveries.length;
  return {
    see: undelivered.map(({ hash }) => hash),
    acknowledge: deliveries.slice(0, end).filter(({ hash }) => !unseen.has(hash)),
  };
}
