/**
 * The interface between `TopicReader` and its two ways of reading, `streaming.ts` and `polling.ts`, which lets it use
 * the same retry logic for both.
 */
import type { Connection } from "./transport/connection.js";
import type { SubscribedTopics } from "./subscribed_topics.js";
import type { Limits, StoredEnvelope } from "./types.js";

/**
 * One attempt to read the subscribed topics by streaming or polling. If the reading code returns, the next attempt
 * starts immediately; if it throws, the next starts after a delay.
 */
export interface ReadAttempt {
  readonly connection: Connection;
  readonly limits: Limits;
  readonly subscribedTopics: SubscribedTopics;
  /** Aborts when the attempt is over or no longer wanted. */
  readonly signal: AbortSignal;
  /** Set by the streaming or polling code. Called when topics are added or removed. */
  onChange?: () => void;
  /** Aborts this attempt and starts the next one immediately. */
  restart(): void;
  /**
   * Reports that the deployment has responded. Await it before calling `deliver`. Throws if the attempt must stop.
   * `routerInstance` identifies the backend's current message ordering, and changes when the backend is restored.
   */
  confirmConnected(routerInstance?: string): Promise<void>;
  /**
   * Reports that the deployment has responded to a message sent on this stream, which proves that the stream works in
   * both directions.
   */
  onResponse(): void;
  /** Applies backpressure: resolves when the consumer can accept more envelopes. */
  waitForCapacity(): Promise<void> | undefined;
  /**
   * Passes the envelopes from one response message to the consumer. `bytes` is the size of that message. Called with an
   * empty list when only the catch-up targets in `subscribedTopics` have changed.
   */
  deliver(envelopes: readonly StoredEnvelope[], bytes: number): void;
}
