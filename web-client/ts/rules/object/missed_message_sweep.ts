/**
 * Decides which conversations a sweep must load. An agent in a Durable Object sleeps until a webhook wakes it, but
 * webhooks can be lost, and loading every conversation to check would be too expensive. Instead, a periodic *sweep*
 * fetches only the newest envelope of each topic and compares it with how far the topic has been read. Does no I/O.
 */

/** How far an agent has read a topic. */
export interface TopicReadState {
  /**
   * The sequence id of the last envelope read, as a decimal string, or `null` if that id belongs to a different
   * instance of the backend, for example after a restore.
   */
  readonly readTo: string | null;
  /** When the topic was last read to the end. */
  readonly readMs: number;
  /** Whether the conversation was still waiting for a member when its topic was last read. */
  readonly isUnfinished: boolean;
  /**
   * Whether loading the conversation would read the topic. `false` if the conversation is blocked or waiting to be
   * accepted.
   */
  readonly isRead: boolean;
}

/** A topic's newest envelope. `storedMs` uses the same clock as `TopicReadState.readMs`. */
export interface NewestEnvelope {
  readonly sequenceId: bigint;
  readonly storedMs: number;
}

/**
 * A sentinel sequence id meaning that the conversation must be loaded regardless of how far its topic has been read.
 */
export const ALWAYS_LOAD = 0n;

/**
 * Returns the sequence id up to which a topic must be read, or `undefined` if it needs no reading. Ids from different
 * instances of the backend are not comparable, so after a restore it compares timestamps instead, and returns
 * `ALWAYS_LOAD` if the conversation must be loaded.
 */
export function sequenceIdToReadTo(
  { readTo, readMs, isUnfinished, isRead }: TopicReadState,
  newest: NewestEnvelope | undefined,
): bigint | undefined {
  if (!isRead) return undefined;
  if (readTo === null) return isUnfinished || (newest?.storedMs ?? 0) > readMs ? ALWAYS_LOAD : undefined;
  return newest !== undefined && newest.sequenceId > BigInt(readTo) ? newest.sequenceId : undefined;
}
