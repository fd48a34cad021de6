/**
 * Follows a changing set of topics across lost connections, with no gap and no repeat. `Subscription` and the endpoint's `Feed`
 * are both built on it.
 *
 * It tries a WebSocket, then a streaming response, then polling (docs/decisions/0015). Start reading at `#run`.
 */
import type { Connection } from "../transport/connection.js";
import { type End } from "../transport/status.js";
import type { Interest, Registration } from "./interest.js";
import type { Limits, StoredEnvelope } from "./types.js";
/** A new envelope, and the registration of its topic when it arrived. */
export interface Received {
  readonly stored: StoredEnvelope;
  readonly registration: Registration;
}
/** The owner of a {@link TopicReader}. If `prepare` or `verify` throws, the attempt has failed. */
export interface Consumer {
  /** Runs before each attempt, even with no topics. Returns the deployment's limits. */
  prepare(signal: AbortSignal): Limits | Promise<Limits>;
  /**
   * Runs after the deployment has answered and before its envelopes are accepted. It may call `restart` to discard them.
   * `routerInstance` is set if the stream has named it.
   */
  verify?(signal: AbortSignal, routerInstance: string | undefined): Promise<void>;
  /** An attempt has reached the deployment. */
  connected?(): void;
  /** Resolves when there is room for more envelopes. */
  room?(): Promise<void>;
  /** Takes the new envelopes of a message of `bytes` bytes. There are none if only targets have changed. */
  receive(envelopes: readonly Received[], bytes: number): void;
  /** `failures` attempts in a row have failed. The next starts in `delayMs`. */
  retrying(end: End, failures: number, delayMs: number): void;
  /** The deployment rejected the subscription. The reader has stopped. */
  refused(end: End): void;
}
/** Reads the topics of an {@link Interest} until a signal aborts or the deployment refuses. */
export declare class TopicReader {
  #private;
  constructor(connection: Connection, interest: Interest, consumer: Consumer, signal: AbortSignal);
  /** Call this after adding topics to the interest or removing some. */
  topicsChanged(): void;
  /** Drops the current attempt and starts another at once. */
  restart(): void;
}
