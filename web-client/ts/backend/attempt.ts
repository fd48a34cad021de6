/**
 * `TopicReader` retries in the same way whether it streams or polls. This is the interface between it and `streaming.ts` and
 * `polling.ts`.
 */
import type { Connection } from "./transport/connection.js";
import type { Interest } from "./interest.js";
import type { Limits, StoredEnvelope } from "./types.js";

/** One attempt to read the topics. Returning restarts it immediately; throwing retries it after a delay. */
export interface Attempt {
  readonly connection: Connection;
  readonly limits: Limits;
  readonly interest: Interest;
  /** Aborts when the attempt is over or no longer wanted. */
  readonly signal: AbortSignal;
  /** Set by the streaming or polling code. Called when topics are added or removed. */
  onChange?: () => void;
  /** Ends this attempt and starts the next at once. */
  restart(): void;
  /**
   * Reports that the deployment has answered. Await it before `deliver`. Throws if the attempt must stop. `routerInstance` is the id of the
   * backend's order of messages, which a restore changes.
   */
  confirm(routerInstance?: string): Promise<void>;
  /** Reports that the deployment has answered a message of this stream. So the stream works in both directions. */
  answered(): void;
  /** Backpressure: resolves when the consumer has room for more envelopes. */
  room(): Promise<void> | undefined;
  /** Passes on the envelopes of a message of `bytes` bytes. Called with none when only the catch-up targets in `interest` have changed. */
  deliver(envelopes: readonly StoredEnvelope[], bytes: number): void;
}
