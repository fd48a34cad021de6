/**
 * A post that is written below a gap in the rows gets a mark, so a page must tell the person how to close the gap. This file finds the
 * posts that are *buried* in an older page, and names the cause of a gap. Does no I/O.
 */
import type { MemberFacts } from "./membership.js";
import type { ConversationSnapshot, Row } from "./types.js";
import { type Arrival, heldOf } from "./unread.js";

interface Loaded {
  readonly rows: readonly Pick<Row, "followsGap">[];
  readonly entries: readonly Arrival[];
  readonly preview: readonly Arrival[];
  readonly hasOlder: boolean;
  readonly hasNewer: boolean;
  readonly members: readonly MemberFacts[];
  readonly unread: ReadonlySet<string>;
  readonly allDeliveries: readonly Arrival[];
}

/** Returns the hash of the first post that is unread or from a `held` device, if it lies above the loaded `entries`. */
export function buriedOf(loaded: Loaded, held = heldOf(loaded.members)): string | undefined {
  const { entries, hasOlder, hasNewer, unread, allDeliveries } = loaded;
  if (!hasOlder) return undefined;
  const first = allDeliveries.find(({ author, hash }) => unread.has(hash) || held.includes(author))?.hash;
  if (first === undefined || entries.findLast(({ hash }) => hash === first)) return undefined;
  if (!hasNewer) return first;
  // A delivery has no position, so only a later one among the entries shows that it is above them.
  const hashes = new Set(entries.map(({ hash }) => hash));
  return allDeliveries.some(({ hash }) => hashes.has(hash) && unread.has(hash)) ? first : undefined;
}

/** `hasBuried` says whether posts above the rows were never shown. */
export function gapOf(loaded: Loaded, hasBuried: boolean): ConversationSnapshot["gap"] {
  if (!hasBuried && !loaded.rows.some(({ followsGap }) => followsGap)) return undefined;
  if (hasBuried && buriedOf(loaded, []) !== undefined) return "unread";
  // Neither an older page nor time closes the gap that a new device's posts leave.
  if (heldOf(loaded.members).length > 0) return "hidden";
  if (hasBuried) return "buried";
  return loaded.preview.length > 0 ? "loading" : "hidden";
}
