/** The public API over `TopicReader`: an async iterator with a bounded queue of envelopes (Backend API, section 5). */
import { BackendError } from "../errors.js";
import type { Connection } from "../transport/connection.js";
import type { AsyncReader } from "../util/async_reader.js";
import type { Limits, StoredEnvelope, Topic, TopicInput, Topics } from "./types.js";
/** How to subscribe. */
export interface SubscribeOptions {
  /** Ends the subscription. */
  readonly signal?: AbortSignal;
  /** Called with each failure that the subscription retries, and the milliseconds until it does. Use it to log or to give up. */
  readonly onRetry?: (error: BackendError, delayMs: number) => void;
}
/**
 * An endless stream of the envelopes of topics: first the stored ones, then new ones. Each envelope arrives once, in
 * order within its topic, also across reconnects. A subscription has one reader.
 *
 * It fails, with a {@link BackendError}, only if the deployment itself rejects it. Every other failure is retried and
 * reported to `onRetry`. If the network blocks streams, it polls, and then sees only the newest key package of each
 * topic.
 *
 * @example
 * ```ts
 * const subscription = backend.subscribe(topics.welcomes(key));
 * for await (const { meta, envelope } of subscription) {
 *   if (envelope?.kind === "welcome") subscription.add(topics.groupMessages(groupOf(envelope)));
 * }
 * ```
 */
export declare class Subscription implements AsyncReader<StoredEnvelope> {
  #private;
  /** @hidden */
  constructor(
    connection: Connection,
    limits: Limits,
    input: Topics,
    signals: readonly (AbortSignal | undefined)[],
    onRetry?: SubscribeOptions["onRetry"],
  );
  /**
   * Adds topics, without needing a second stream. A topic that is already subscribed keeps its position.
   *
   * @throws {@link BackendError} `invalid-argument`
   */
  add(topics: Topics): void;
  /** Removes topics. No more of their envelopes are delivered. */
  remove(topics: TopicInput | Iterable<TopicInput>): void;
  /** Returns the last consumed sequence id of each topic. Use these to resume in another subscription. */
  cursors(): Map<Topic, bigint>;
  /**
   * Resolves when the reader has consumed all envelopes that existed when their topics were registered, or when the
   * subscription ends.
   */
  caughtUp(): Promise<void>;
  /** Waits for the next envelope. Rejects with the error that ended the subscription, if there is one. */
  next(): Promise<IteratorResult<StoredEnvelope, undefined>>;
  /** Ends the subscription. */
  return(): Promise<IteratorResult<StoredEnvelope, undefined>>;
  /** Returns the subscription itself, for `for await`. */
  [Symbol.asyncIterator](): this;
}
