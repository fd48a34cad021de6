/**
 * Envelopes can arrive faster than the engine takes them, and a flood on one topic must not starve the others. So each topic has its
 * own queue, and the queues are served round robin. This does no I/O.
 */

/** The capacity of a backlog, unless its host has little memory. */
const BACKLOG_BYTES = 16 * 1024 * 1024;
/** The capacity in a Durable Object. */
export const OBJECT_BACKLOG_BYTES = 4 * 1024 * 1024;
/** It takes this many topics to fill the capacity. */
const TOPICS_TO_FILL = 4;
/** Counted for each envelope besides its payload. It limits the number of small envelopes. */
const OVERHEAD_BYTES = 1024;

/** The envelope fields that the wasm module needs. */
export interface FeedEnvelope {
  /** The number given to `Feed.watch` for its topic. */
  readonly reading: bigint;
  /** The id of the backend that `sequenceId` belongs to. A restore from a backup changes it. */
  readonly instance: string;
  readonly sequenceId: bigint;
  readonly serverNs: bigint;
  /** `serverNs` on the local clock, in milliseconds since the epoch. */
  readonly storedMs: number;
  /** The data of a group message or a Welcome. Empty for other kinds, which only advance the position. */
  readonly payload: Uint8Array;
}

const bytesOf = ({ payload }: FeedEnvelope): number => payload.length + OVERHEAD_BYTES;

export class Backlog {
  /** The queues by reading, in round-robin order. None is empty. */
  readonly #queues = new Map<bigint, { readonly envelopes: FeedEnvelope[]; bytes: number }>();
  readonly #capacityBytes: number;
  #bytes = 0;

  /** Beyond the capacity, only a topic with an empty queue accepts more. At twice the capacity, the caller must stop reading. */
  constructor(capacityBytes = BACKLOG_BYTES) {
    this.#capacityBytes = capacityBytes;
  }

  get isEmpty(): boolean {
    return this.#bytes === 0;
  }

  get isFull(): boolean {
    return this.#bytes >= 2 * this.#capacityBytes;
  }

  /** Whether any envelope of this reading is queued. */
  has(reading: bigint): boolean {
    return this.#queues.has(reading);
  }

  /** The bytes that a reading's queued envelopes count as. */
  bytesOf(reading: bigint): number {
    return this.#queues.get(reading)?.bytes ?? 0;
  }

  /** Returns a reading's queued envelopes, oldest first, and leaves them in the queue. */
  queued(reading: bigint): FeedEnvelope[] {
    return [...(this.#queues.get(reading)?.envelopes ?? [])];
  }

  /** Queues an envelope. Returns whether its topic has room for another. */
  push(envelope: FeedEnvelope): boolean {
    const queue = this.#queues.get(envelope.reading) ?? { envelopes: [], bytes: 0 };
    this.#queues.set(envelope.reading, queue);
    queue.envelopes.push(envelope);
    queue.bytes += bytesOf(envelope);
    this.#bytes += bytesOf(envelope);
    return queue.bytes < this.#capacityBytes / TOPICS_TO_FILL && this.#bytes < this.#capacityBytes;
  }

  /** Removes the oldest envelope of the next topic, other than that of the reading `skipped`. */
  take(skipped?: bigint): FeedEnvelope | undefined {
    const [first, second] = this.#queues.values();
    const queue = skipped !== undefined && first === this.#queues.get(skipped) ? second : first;
    const envelope = queue?.envelopes.shift();
    if (queue === undefined || envelope === undefined) return undefined;
    queue.bytes -= bytesOf(envelope);
    this.#bytes -= bytesOf(envelope);
    this.#queues.delete(envelope.reading);
    if (queue.envelopes.length > 0) this.#queues.set(envelope.reading, queue);
    return envelope;
  }

  /** Returns a reading's oldest envelope whose sequence id is above `after`, and leaves it in the queue. */
  peek(reading: bigint, after: bigint): FeedEnvelope | undefined {
    const envelopes = this.#queues.get(reading)?.envelopes ?? [];
    let low = 0;
    let high = envelopes.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((envelopes[middle]?.sequenceId ?? 0n) > after) high = middle;
      else low = middle + 1;
    }
    return envelopes[low];
  }

  /** Discards the envelopes of a reading. */
  drop(reading: bigint): void {
    this.#bytes -= this.bytesOf(reading);
    this.#queues.delete(reading);
  }
}
