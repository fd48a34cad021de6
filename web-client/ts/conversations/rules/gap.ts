/**
 * A post that is written below a gap in the rows gets a note, so a page must tell the user how to close the gap. This
 * file finds unread posts that are *buried* in an older page, and names the cause of a gap. Does no I/O.
 */
import type { MemberFacts } from "./membership.js";
import type { ConversationSnapshot, Row } from "./types.js";
import { type Arrival, heldOf } from "./unread.js";

interface Loaded<Delivery extends Arrival = Arrival> {
  readonly rows: readonly Pick<Row, "followsGap">[];
  readonly entries: readonly Arrival[];
  readonly preview: readonly Arrival[];
  readonly hasOlder: boolean;
  readonly hasNewer: boolean;
  readonly members: readonly MemberFacts[];
  readonly unread: ReadonlySet<string>;
  readonly allDeliveries: readonly Delivery[];
}

/** Returns the first post that is unread or from a `held` device, if it lies above the loaded `entries`. */
export function buriedOf<Delivery extends Arrival>(
  loaded: Loaded<Delivery>,
  held = heldOf(loaded.members),
): Delivery | undefined {
  const { entries, hasOlder, hasNewer, unread, allDeliveries } = loaded;
  if (!hasOlder) return undefined;
  const first = allDeliveries.find(({ author, hash }) => unread.has(hash) || held.includes(author));
  if (first === undefined || entries.findLast(({ hash }) => hash === first.hash)) return undefined;
  if (!hasNewer) return first;
  // A delivery has no position, so only a later one among the entries shows that it is above them.
  const hashes = new Set(entries.map(({ hash }) => hash));
  return allDeliveries.some(({ hash }) => hashes.has(hash) && unread.has(hash)) ? first : undefined;
}

/** Returns the cause of the gap in the rows, if they have one. `buried` is the result of `buriedOf`. */
export function gapOf(loaded: Loaded & { readonly buried: Arrival | undefined }): ConversationSnapshot["gap"] {
  if (loaded.buried === undefined && !loaded.rows.some(({ followsGap }) => followsGap)) return undefined;
  if (buriedOf(loaded, []) !== undefined) return "unread";
  // Neither an older page nor time closes the gap that a new device's posts leave.
  return heldOf(loaded.members).length === 0 && loaded.preview.length > 0 ? "loading" : "hidden";
}
