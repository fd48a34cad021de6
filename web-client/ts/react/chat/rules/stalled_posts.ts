/**
 * Decides which posts the chat offers to set aside. A reply cites every uncertified post that the chat shows, so it has
 * a warning in exports if it is certified and one of them never is (decision 0090). Does no I/O.
 */
import type { ConversationSnapshot, Row } from "../../../conversations/rules/types.js";
import type { AgentAddress } from "../../../rules/types.js";
import { GRACE_MS } from "../../../views/rules/pending_members.js";
import { OVERDUE_MS } from "./post_status.js";

/** Returns whether the row's author has announced the post, but not proposed it. A preview has no arrival time. */
const isUnproposed = ({ progress, receivedAt }: Row): boolean => progress?.stage === "sent" && receivedAt !== undefined;

/**
 * Returns the unproposed posts of the first other member whose next post a reply could overtake. With two or three
 * members, a reply waits for that post instead, unless its author has had a later one certified (decision 0060).
 */
export function findStalledPosts(
  { rows, members }: Pick<ConversationSnapshot, "rows" | "members">,
  own: AgentAddress | undefined,
): Row[] {
  const checked = new Set([own]);
  for (const row of rows) {
    if (row.entry !== undefined || checked.has(row.author)) continue;
    checked.add(row.author);
    if (!isUnproposed(row)) continue;
    const authored = rows.filter(({ author }) => author === row.author);
    const isPassedOver = authored.some(({ entry, receivedAt = 0 }) => entry && receivedAt > (row.receivedAt as number));
    if (members.length > 3 || isPassedOver) return authored.filter(isUnproposed);
  }
  return [];
}

/**
 * Returns how long a post must stay the first of `findStalledPosts` before the chat reports it: until it is `GRACE_MS`
 * old, and at least `OVERDUE_MS`, because each post of an old backlog is briefly next in line.
 */
export const stalledInMs = (now: number, receivedAt = now): number =>
  Math.max(Math.min(receivedAt - now, 0) + GRACE_MS, OVERDUE_MS);
