/**
 * An agent in a Durable Object sleeps until a webhook wakes it, and a webhook can be lost. Loading every conversation to find out would
 * cost too much. So a periodic *sweep* fetches only each topic's newest envelope, and this rule decides from that whether the
 * conversation must be loaded. Does no I/O.
 */

/** How far a topic was read. */
export interface ReadSoFar {
  /**
   * The id of the last envelope that was read, in decimal digits; `null` if it is from another instance of the backend, as after a restore.
   */
  readonly readTo: string | null;
  /** When it was last read to its end. */
  readonly readMs: number;
  /** Whether the conversation then waited for a member. */
  readonly isUnfinished: boolean;
  /** Whether a load would read the topic. That of a blocked conversation, or of one that waits to be accepted, is not read. */
  readonly isRead: boolean;
}

/** A topic's newest envelope. Its time is on the same clock as `readMs`. */
export interface Newest {
  readonly sequenceId: bigint;
  readonly storedMs: number;
}

/** In place of a sequence id: load the conversation, however far it was read. */
export const IN_ANY_CASE = 0n;

/**
 * Returns the id up to which the topic must be read, if it must. The ids of two instances of the backend cannot be compared, but times can.
 */
export function unreadUpTo(
  { readTo, readMs, isUnfinished, isRead }: ReadSoFar,
  newest: Newest | undefined,
): bigint | undefined {
  if (!isRead) return undefined;
  if (readTo === null) return isUnfinished || (newest?.storedMs ?? 0) > readMs ? IN_ANY_CASE : undefined;
  return newest !== undefined && newest.sequenceId > BigInt(readTo) ? newest.sequenceId : undefined;
}
