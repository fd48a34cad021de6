/**
 * The adapter through which the wasm module, which has no network access of its own, calls the deployment.
 * `src/transport/call.rs` is the Rust side. Calls never throw, but report failure as a plain object. Bytes from the
 * module are copied before a method returns, because wasm memory can move.
 */
import { fetchRawIdentifier } from "../deployment/deployment.js";
import { callOnce, type Rpc } from "../backend/calls.js";
import type { PublishedConfiguration } from "../backend/configuration.js";
import { GET_CONFIGURATION } from "../backend/rpcs.js";
import { SUBSCRIBE } from "../backend/streaming.js";
import type { LimitEvent } from "../rules/events.js";
import { AgentProofSource, type ProofSigner } from "../backend/transport/agent_proof.js";
import type { Connection } from "../backend/transport/connection.js";
import type { UnaryResponse } from "../backend/transport/unary.js";
import { rateLimitDelayMs } from "../backend/transport/status_details.js";
import { isCredentialRejected, isPermanentRejection, isRetryable } from "../backend/transport/retry.js";
import { CallFailure, type CallStatus, localStatus } from "../backend/transport/status.js";
import { describeError } from "../rules/util/foreign_error.js";
import { type PrefetchedResponses, TopicFeed, type FeedEvent, GET_INSTANCE } from "./topic_feed.js";
import { PublishRefusals } from "./publish_refusals.js";
import { RateLimitWaits } from "./rate_limit_waits.js";

/** How long a post waits for the server's clock to be read again after the local clock has jumped. */
const TIME_WAIT_MS = 2_000;

/** The outcome of a failed call to the deployment. */
export interface FailedCall {
  /** The category of the failure. Mirrors `ErrorKind` in `src/transport/call.rs`. */
  readonly kind:
    | "retryable"
    | "rate-limited"
    | "refusal"
    | "credential-refused"
    | "credential-failed"
    | "failed-precondition"
    | "fault";
  readonly text: string;
  readonly routerInstance: string | undefined;
}

/** An in-flight call to the deployment. */
export interface InFlightCall {
  readonly outcome: Promise<UnaryResponse | FailedCall>;
  cancel(): void;
}

/** The transport that is passed to the wasm module. */
export class CoreTransport {
  /**
   * The connection to the deployment. Its calls carry the agent's *proof*, a short-lived token signed with the agent's
   * key.
   */
  readonly connection: Connection;
  readonly #proofs = new AgentProofSource(() => this.#fetchDeploymentIdentifier());
  /** Aborts when the deployment reports that the agent is a retired device. */
  readonly retired = this.#proofs.retired;
  readonly refusals = new PublishRefusals();
  /**
   * The calls that `connect_early` started ahead of time, whose responses the `TopicFeed` (the reader of the endpoint's
   * topics) uses when it starts.
   */
  readonly #prefetched: PrefetchedResponses = new Map();
  #earlyConfiguration: Promise<PublishedConfiguration | undefined> | undefined;
  #feed: TopicFeed | undefined;
  readonly #closed = new AbortController();
  readonly #limitWaits: RateLimitWaits;
  #routerInstance: string | undefined;
  readonly #backlogBytes: number | undefined;
  /**
   * Called when the backend (the protocol's *Router*) reports a new instance id, which happens after it is restored
   * from a backup.
   */
  onNewInstance: () => void = () => undefined;

  constructor(connection: Connection, onLimit: (event: LimitEvent) => void = () => undefined, backlogBytes?: number) {
    this.#backlogBytes = backlogBytes;
    this.#limitWaits = new RateLimitWaits(onLimit);
    this.connection = connection.forAgent(this.#proofs);
  }

  /** The id of the current Router instance, or `undefined` until the feed has been online. */
  get routerInstance(): string | undefined {
    return this.#routerInstance;
  }

  /**
   * Starts the requests and the WebSocket connection that will be needed to read topics and to sign the agent's first
   * token. None of them depends on the agent, which may still be registering.
   */
  connect_early(): void {
    const { signal } = this.#closed;
    // Expected: a `CallFailure`, which the connection has already logged. The feed retries the request.
    const prefetch = <Response>(rpc: Rpc<object, Response>, isPublic: boolean) =>
      callOnce(this.connection, rpc, {}, { isPublic, signal }).catch(() => undefined);
    this.#earlyConfiguration = prefetch(GET_CONFIGURATION, true);
    this.#prefetched.set(GET_CONFIGURATION, this.#earlyConfiguration).set(GET_INSTANCE, prefetch(GET_INSTANCE, false));
    this.connection.prepareDuplex(SUBSCRIBE, signal);
  }

  /** Cancels the work started by {@link connect_early}. */
  readonly close = (): void => this.#closed.abort();

  prove_with(sign: ProofSigner): void {
    this.#proofs.sign = sign;
  }

  proof_rejected(): Promise<void> {
    return this.#proofs.nextRejection();
  }

  start_call(path: string, message: Uint8Array, expectedRouterInstance: string | undefined): InFlightCall {
    const abort = new AbortController();
    const refusals = path.endsWith("/Publish") ? this.refusals : undefined;
    const onLimit = (category: string, delayMs: number): void => {
      this.#limitWaits.start(abort, category, delayMs);
      refusals?.onLimit(abort, category);
    };
    const outcome = this.connection
      .unary(path, message, { expectedRouterInstance, onLimit, signal: abort.signal })
      .then(
        (response) => (refusals?.onEnd(abort), response),
        (thrown: unknown) => {
          const failure = toCallFailure(thrown);
          refusals?.onEnd(abort, failure);
          return { kind: failureKind(failure.status), text: failure.message, routerInstance: failure.routerInstance };
        },
      );
    let isRunning = true;
    void outcome.then(() => {
      isRunning = false;
      this.#limitWaits.end(abort);
    });
    // The wasm module also cancels calls that have already finished. Aborting those would needlessly construct an
    // exception with a stack trace.
    const cancel = (): void => {
      if (isRunning) abort.abort();
    };
    return { outcome, cancel };
  }

  open_feed(listener: (event: FeedEvent) => void): TopicFeed {
    const trackInstance = (event: FeedEvent): void => {
      if (event.kind === "online") {
        if (event.instance !== (this.#routerInstance ?? event.instance)) this.onNewInstance();
        this.#routerInstance = event.instance;
        this.refusals.reset();
      }
      listener(event);
    };
    this.#feed = new TopicFeed(this.connection, trackInstance, this.#prefetched, this.#backlogBytes);
    return this.#feed;
  }

  /** Resubscribes to every topic to learn its current head. See `TopicFeed.refreshHeads`. */
  refreshHeads(): void {
    this.#feed?.refreshHeads();
  }

  reconnect_now(): void {
    this.connection.reconnectNow();
  }

  /**
   * Returns the deployment's time minus the local time, if known. If the local clock has jumped, first tries to measure
   * the offset again.
   */
  clockOffsetMs(): Promise<number | undefined> {
    return this.#proofs.refreshClockOffsetMs(() => {
      const options = { isPublic: true, signal: AbortSignal.timeout(TIME_WAIT_MS) };
      // Expected: the call rejects with a `CallFailure` or a timeout. The current estimate of the clock offset is then
      // used until the next response.
      return callOnce(this.connection, GET_CONFIGURATION, {}, options).catch(() => undefined);
    });
  }

  async #fetchDeploymentIdentifier(): Promise<string> {
    const early = this.#earlyConfiguration;
    this.#earlyConfiguration = undefined;
    return (await early)?.identifier ?? fetchRawIdentifier(this.connection, { signal: this.#closed.signal });
  }
}

const toCallFailure = (thrown: unknown): CallFailure =>
  thrown instanceof CallFailure ? thrown : new CallFailure(localStatus("cancelled", describeError(thrown)));

function failureKind(status: CallStatus): FailedCall["kind"] {
  if (status.awaitsCredential) return "credential-failed";
  if (rateLimitDelayMs(status) !== undefined) return "rate-limited";
  if (isRetryable(status)) return "retryable";
  if (isCredentialRejected(status)) return "credential-refused";
  if (isPermanentRejection(status)) return "refusal";
  return status.code === "failed-precondition" ? status.code : "fault";
}
