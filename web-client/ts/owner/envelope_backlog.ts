/**
 * Buffers envelopes that arrive faster than the engine can process them. Each topic has its own queue and the queues
 * are served round robin, so that a flood on one topic cannot starve the others. Does no I/O.
 */

/** The default capacity of the envelope backlog, for hosts that are not short of memory. */
const BACKLOG_BYTES = 16 * 1024 * 1024;
/** The capacity of the envelope backlog in a Durable Object. */
export const OBJECT_BACKLOG_BYTES = 4 * 1024 * 1024;
/** The number of full topic queues that add up to the backlog's capacity. */
const TOPICS_TO_FILL = 4;
/** The size charged for each envelope on top of its payload, which bounds the number of small envelopes. */
const OVERHEAD_BYTES = 1024;

/** The envelope fields that the wasm module needs. */
export interface FeedEnvelope {
  /** The number that identifies the envelope's topic, as passed to `TopicFeed.watch`. */
  readonly reading: bigint;
  /**
   * The id of the Router instance that assigned `sequenceId`. It changes when the backend is restored from a backup.
   */
  readonly instance: string;
  readonly sequenceId: bigint;
  readonly serverNs: bigint;
  /**
   * The time at which the backend stored the envelope (`serverNs`), converted to the local clock, in milliseconds since
   * the epoch.
   */
  readonly storedMs: number;
  /**
   * The data of a group message or a Welcome. Empty for other kinds of envelope, which only advance the position in the
   * topic.
   */
  readonly payload: Uint8Array;
}

const envelopeBytes = ({ payload }: FeedEnvelope): number => payload.length + OVERHEAD_BYTES;

export class EnvelopeBacklog {
  /** The non-empty queues in round-robin order, keyed by *reading* (the number that identifies a watched topic). */
  readonly #queues = new Map<bigint, { readonly envelopes: FeedEnvelope[]; bytes: number }>();
  readonly #capacityBytes: number;
  #bytes = 0;

  /**
   * Creates an empty backlog. Above `capacityBytes`, `push` reports every topic as full, so only topics with an empty
   * queue receive more. At twice the capacity, the caller must stop reading altogether.
   */
  constructor(capacityBytes = BACKLOG_BYTES) {
    this.#capacityBytes = capacityBytes;
  }

  get isEmpty(): boolean {
    return this.#bytes === 0;
  }

  get isFull(): boolean {
    return this.#bytes >= 2 * this.#capacityBytes;
  }

  /** Returns whether any envelope is queued for the topic identified by `reading`. */
  has(reading: bigint): boolean {
    return this.#queues.has(reading);
  }

  /**
   * Returns the size of the envelopes queued for the topic identified by `reading`, including the per-envelope
   * overhead.
   */
  queuedBytes(reading: bigint): number {
    return this.#queues.get(reading)?.bytes ?? 0;
  }

  /** Returns the envelopes queued for the topic identified by `reading`, oldest first, without removing them. */
  queuedEnvelopes(reading: bigint): FeedEnvelope[] {
    return [...(this.#queues.get(reading)?.envelopes ?? [])];
  }

  /** Queues an envelope, and returns whether there is space for another on its topic. */
  push(envelope: FeedEnvelope): boolean {
    const queue = this.#queues.get(envelope.reading) ?? { envelopes: [], bytes: 0 };
    this.#queues.set(envelope.reading, queue);
    queue.envelopes.push(envelope);
    queue.bytes += envelopeBytes(envelope);
    this.#bytes += envelopeBytes(envelope);
    return queue.bytes < this.#capacityBytes / TOPICS_TO_FILL && this.#bytes < this.#capacityBytes;
  }

  /**
   * Removes and returns the oldest envelope of the next topic in round-robin order, passing over the topic identified
   * by `skipped`.
   */
  take(skipped?: bigint): FeedEnvelope | undefined {
    const [first, second] = this.#queues.values();
    const queue = skipped !== undefined && first === this.#queues.get(skipped) ? second : first;
    const envelope = queue?.envelopes.shift();
    if (queue === undefined || envelope === undefined) return undefined;
    queue.bytes -= envelopeBytes(envelope);
    this.#bytes -= envelopeBytes(envelope);
    this.#queues.delete(envelope.reading);
    if (queue.envelopes.length > 0) this.#queues.set(envelope.reading, queue);
    return envelope;
  }

  /**
   * Returns the oldest queued envelope with a sequence id above `after` on the topic identified by `reading`, without
   * removing it.
   */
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

  /** Discards the envelopes queued for the topic identified by `reading`. */
  drop(reading: bigint): void {
    this.#bytes -= this.queuedBytes(reading);
    this.#queues.delete(reading);
  }
}
