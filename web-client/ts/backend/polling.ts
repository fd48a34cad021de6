/**
 * Reads topics by polling. This is `TopicReader`'s last resort on networks that block all streams, for example because
 * a proxy buffers whole responses.
 */
import { backoffDelayMs } from "./transport/retry.js";
import type { ReadAttempt } from "./read_attempt.js";
import { splitIntoBatches, type Rpc } from "./calls.js";
import { cursorToWire, topicToWire } from "./envelopes.js";
import { type FetchPage, Query } from "./query.js";
import { QUERY, QUERY_NEWEST } from "./rpcs.js";
import { isKeyPackageTopic } from "./topics.js";

/**
 * The maximum delay between polling rounds, before jitter. The delay starts at 100 ms and doubles for as long as
 * nothing new arrives.
 */
const IDLE_DELAY_MS_MAX = 2_000;
/** The duration of one polling attempt. Each attempt checks once whether streaming works again. */
const ATTEMPT_MS = 5 * 60_000;
/**
 * The timeout for one polling query. It is generous because a full page is large, and a buffering proxy downloads all
 * of it before forwarding any.
 */
const QUERY_TIMEOUT_MS = 60_000;
/** An upper bound on the encoded size of a topic in a request, or of an envelope's metadata in a response. */
const ENTRY_BYTES_MAX = 256;

/** Reads the subscribed topics with repeated queries, for the duration of one `ReadAttempt`. */
export class Poller {
  readonly #attempt: ReadAttempt;
  /**
   * The Router instance reported in the last response. It identifies the backend's current message ordering, and
   * changes when the backend is restored.
   */
  #instance: string | undefined;
  /** The size of the last response, in bytes. */
  #bytes = 0;

  constructor(attempt: ReadAttempt) {
    this.#attempt = attempt;
  }

  /** Polls for {@link ATTEMPT_MS}, or until there are no topics. */
  async run(): Promise<void> {
    const { connection, subscribedTopics, signal } = this.#attempt;
    let wake = new AbortController();
    this.#attempt.onChange = () => wake.abort();
    signal.addEventListener("abort", () => wake.abort());
    const endAt = Date.now() + ATTEMPT_MS;
    let idleRounds = 0;
    while (!signal.aborted && subscribedTopics.size > 0 && Date.now() < endAt) {
      const hasChanged = wake.signal.aborted;
      wake = new AbortController();
      const pause = connection.createRetryDelay();
      idleRounds = (await this.#pollOnce()) || hasChanged ? 0 : idleRounds + 1;
      await pause(backoffDelayMs(idleRounds + 1, IDLE_DELAY_MS_MAX), wake.signal);
    }
  }

  /**
   * Reads every subscribed topic up to its newest envelope. Returns whether any new envelopes were found, not counting
   * key packages.
   */
  async #pollOnce(): Promise<boolean> {
    const attempt = this.#attempt;
    const { subscribedTopics, limits } = attempt;
    const all = subscribedTopics.registerAll();
    const cursors = new Map(
      all.filter(({ topic }) => !isKeyPackageTopic(topic)).map(({ topic, after }) => [topic, after]),
    );
    const fetchPage: FetchPage = (queries, limit) => this.#call(QUERY, { queries: queries.map(cursorToWire), limit });
    let hasNewEnvelopes = false;
    for await (const page of new Query(cursors, limits, {}, fetchPage).pages()) {
      hasNewEnvelopes = true;
      attempt.deliver(page, this.#bytes);
      // End the round early if a topic has been removed, because it could have any number of pages left. The next round
      // omits it.
      if (page.some(({ meta }) => !subscribedTopics.isLive(meta.topic))) return true;
    }

    // The Query RPC rejects key package topics (API-243), so polling sees only the newest key package on each.
    const keyPackages = all.map(({ topic }) => topic).filter(isKeyPackageTopic);
    const fitting = Math.floor(limits.maxResponseBytes / (limits.maxEnvelopeBytes + ENTRY_BYTES_MAX));
    const count = Math.min(limits.maxNewestFullTopics, fitting);
    for (const topics of splitIntoBatches(keyPackages, count, limits.maxRequestBytes, () => ENTRY_BYTES_MAX)) {
      const results = await this.#call(QUERY_NEWEST, { topics: topics.map(topicToWire), includeFullEnvelope: true });
      attempt.deliver(
        results.map(({ meta, envelope }) => ({ meta, envelope })),
        this.#bytes,
      );
    }

    subscribedTopics.setCatchUpTargets(
      subscribedTopics.receivedPositions().map(({ topic, after }) => ({ topic, through: after })),
    );
    attempt.deliver([], 0);
    return hasNewEnvelopes;
  }

  async #call<Request, Response>(rpc: Rpc<Request, Response>, request: NoInfer<Request>): Promise<Response> {
    const { connection, signal } = this.#attempt;
    await this.#attempt.waitForCapacity();
    const options = { signal, timeoutMs: QUERY_TIMEOUT_MS };
    const { message, routerInstance } = await connection.unary(rpc.path, rpc.encode(request), options);
    const result = rpc.decode(message);
    // Restoring the backend breaks a stream, but polling can detect a restore only from the Router instance header.
    // Confirm again if the header has changed or a proxy has stripped it.
    if (routerInstance === undefined || routerInstance !== this.#instance) await this.#attempt.confirmConnected();
    this.#instance = routerInstance;
    this.#bytes = message.length;
    return result;
  }
}
