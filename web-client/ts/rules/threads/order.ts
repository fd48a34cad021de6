/**
 * Chooses the threads of the list, and orders them, without reading a history. Does no I/O.
 *
 * A thread is placed at the time that the author gave its newest message, but not later than that message's arrival. So the order never
 * depends on what is read, and no author can stay on top.
 */
import type { Cursor } from "../messages/cursor.js";
import type { StoredThread } from "../messages/stored.js";
import type { Address } from "../types.js";
import { addressOf, nameOf } from "./address.js";
import type { Overview } from "./overview.js";
import type { ThreadAddress } from "./types.js";

export interface Listed {
  readonly address: ThreadAddress;
  readonly stored: StoredThread | undefined;
}

/** A thread without a row comes first while it waits for the reader's consent, and last otherwise. */
export function newestFirst(
  overview: Overview,
  threads: readonly StoredThread[],
  cursorOf: (conversation: Address) => Cursor,
): Listed[] {
  const records = new Map(threads.map((stored) => [addressOf(stored.name, overview.own), stored]));
  const timed = [...new Set([...overview.threads(), ...records.keys()])].flatMap((address) => {
    const [stored, conversations] = [records.get(address), overview.conversationsOf(address)];
    const time = Math.max(
      stored?.graph.count ? stored.time : 0,
      ...conversations.map((conversation) => cursorOf(conversation.address).time ?? 0),
      ...overview.plainOutgoingOf(address).map(({ order }) => order),
    );
    const asks = conversations.some(({ invitation }) => invitation?.isWaiting) || overview.isFull(address);
    // A conversation that only carries signals, or the messages of other threads, makes no thread.
    const isEmpty = time === 0 && !asks && nameOf(address, overview.own) !== undefined;
    if (isEmpty || address === overview.own || overview.blockedIn(address, stored).length > 0) return [];
    const isInvitation = asks || overview.invitationOf(address, stored) !== undefined;
    return [{ address, stored, time: time || (isInvitation ? Number.MAX_SAFE_INTEGER : 0) }];
  });
  return timed.sort((one, other) => other.time - one.time || (one.address < other.address ? -1 : 1));
}
