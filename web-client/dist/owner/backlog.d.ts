/**
 * Queues the envelopes that the engine has not taken yet. Each topic has its own queue and the topics take turns, so a flooded
 * topic delays another by one envelope. Does no I/O.
 */
/** The envelope fields that the wasm module needs. */
export interface FeedEnvelope {
  /** The number given to `Feed.watch` for its topic. */
  readonly reading: bigint;
  /** The Router instance that `sequenceId` belongs to. */
  readonly instance: string;
  readonly sequenceId: bigint;
  readonly serverNs: bigint;
  /** `serverNs` on the local clock, in milliseconds since the epoch. */
  readonly storedMs: number;
  readonly expiryNs: bigint;
  /** The data of a group message or a Welcome. Empty for other kinds, which only advance the position. */
  readonly payload: Uint8Array;
}
export declare class Backlog {
  #private;
  get isEmpty(): boolean;
  get isFull(): boolean;
  /** Whether any envelope of this reading is queued. */
  has(reading: bigint): boolean;
  /** Queues an envelope. Returns whether its topic has room for another. */
  push(envelope: FeedEnvelope): boolean;
  /** Removes the oldest envelope of the topic whose turn it is. */
  take(): FeedEnvelope | undefined;
  /** Returns a reading's oldest envelope whose sequence id is above `after`, and leaves it in the queue. */
  peek(reading: bigint, after: bigint): FeedEnvelope | undefined;
  /** Discards the envelopes of a reading. */
  drop(reading: bigint): void;
}
