/**
 * Some networks let no stream through, for example because a proxy buffers whole responses. This then reads the topics with repeated
 * queries, as the last resort of `TopicReader`.
 */
import { delayAfter } from "./transport/retry.js";
import type { Attempt } from "./attempt.js";
import { groups, type Rpc } from "./calls.js";
import { cursorToWire, topicToWire } from "./envelopes.js";
import { type AskPage, Query } from "./query.js";
import { QUERY, QUERY_NEWEST } from "./rpcs.js";
import { isKeyPackageTopic } from "./topics.js";

/** The longest wait between rounds, before jitter, in milliseconds. The wait starts at 100 ms and doubles while nothing is new. */
const IDLE_DELAY_MS_MAX = 2_000;
/** How long one attempt polls, in milliseconds. Each attempt checks once whether streams get through again. */
const ATTEMPT_MS = 5 * 60_000;
/** Milliseconds that one query may take. A full page is large, and a buffering proxy receives all of it first. */
const QUERY_TIMEOUT_MS = 60_000;
/** The most bytes that a topic takes in a request, or that an envelope's metadata takes in a response. */
const ENTRY_BYTES_MAX = 256;

/** One attempt at polling. */
export class Poller {
  readonly #attempt: Attempt;
  /** The id of the backend's order of messages (the *Router instance*) in the last response. A restore of the backend changes it. */
  #instance: string | undefined;
  /** The size of the last response. */
  #bytes = 0;

  constructor(attempt: Attempt) {
    this.#attempt = attempt;
  }

  /** Polls for {@link ATTEMPT_MS}, or until there are no topics. */
  async run(): Promise<void> {
    const { connection, interest, signal } = this.#attempt;
    let wake = new AbortController();
    this.#attempt.onChange = () => wake.abort();
    signal.addEventListener("abort", () => wake.abort());
    const endAt = Date.now() + ATTEMPT_MS;
    let idleRounds = 0;
    while (!signal.aborted && interest.size > 0 && Date.now() < endAt) {
      const hasChanged = wake.signal.aborted;
      wake = new AbortController();
      const pause = connection.nextPause();
      idleRounds = (await this.#round()) || hasChanged ? 0 : idleRounds + 1;
      await pause(delayAfter(idleRounds + 1, IDLE_DELAY_MS_MAX), wake.signal);
    }
  }

  /** Reads every topic up to its head. Returns whether a query found anything. */
  async #round(): Promise<boolean> {
    const attempt = this.#attempt;
    const { interest, limits } = attempt;
    const all = interest.registerAll();
    const cursors = new Map(
      all.filter(({ topic }) => !isKeyPackageTopic(topic)).map(({ topic, after }) => [topic, after]),
    );
    const ask: AskPage = (queries, limit) => this.#call(QUERY, { queries: queries.map(cursorToWire), limit });
    let hasNewEnvelopes = false;
    for await (const page of new Query(cursors, limits, {}, ask).pages()) {
      hasNewEnvelopes = true;
      attempt.deliver(page, this.#bytes);
      // A removed topic may have any number of pages left. The next round leaves it out.
      if (page.some(({ meta }) => !interest.isLive(meta.topic))) return true;
    }

    // Query refuses key package topics (API-243), so polling sees only the newest key package of each.
    const keyPackages = all.map(({ topic }) => topic).filter(isKeyPackageTopic);
    const fitting = Math.floor(limits.maxResponseBytes / (limits.maxEnvelopeBytes + ENTRY_BYTES_MAX));
    const count = Math.min(limits.maxNewestFullTopics, fitting);
    for (const topics of groups(keyPackages, count, limits.maxRequestBytes, () => ENTRY_BYTES_MAX)) {
      const results = await this.#call(QUERY_NEWEST, { topics: topics.map(topicToWire), includeFullEnvelope: true });
      attempt.deliver(
        results.map(({ meta, envelope }) => ({ meta, envelope })),
        this.#bytes,
      );
    }

    interest.setTargets(interest.positions().map(({ topic, after }) => ({ topic, through: after })));
    attempt.deliver([], 0);
    return hasNewEnvelopes;
  }

  async #call<Request, Response>(rpc: Rpc<Request, Response>, request: NoInfer<Request>): Promise<Response> {
    const { connection, signal } = this.#attempt;
    await this.#attempt.room();
    const options = { signal, timeoutMs: QUERY_TIMEOUT_MS };
    const { message, routerInstance } = await connection.unary(rpc.path, rpc.encode(request), options);
    const result = rpc.decode(message);
    // A stream breaks when the backend is restored. Polling has only this header to notice it, and a proxy may strip it.
    if (routerInstance === undefined || routerInstance !== this.#instance) await this.#attempt.confirm();
    this.#instance = routerInstance;
    this.#bytes = message.length;
    return result;
  }
}
