/**
 * Decides when an open agent may close. Cloudflare bills an object for every second that its endpoint is open, but an
 * agent that closes too early leaves work undone.
 */
import type { Endpoint } from "../endpoint/endpoint.js";
import { internalsOf } from "../endpoint/internals.js";
import { waitUntilIdle } from "../endpoint/posts/wait_until_idle.js";
import type { WebhookTarget } from "../endpoint/push/targets.js";
import { hasCode } from "../rules/errors.js";
import { abortable, linkedController } from "../rules/util/abort.js";
import { sleepOrThrow, startTimer } from "../time/timer.js";

/**
 * The idle timeout, measured from the last envelope. Other members assume that the agent stays awake for half of this
 * time.
 */
const IDLE_TIMEOUT_MS = 10_000;

/**
 * How long the agent stays open while the deployment is unreachable or is rejecting its requests. Staying open costs
 * money, whereas sleeping until an alarm does not.
 */
const OFFLINE_WAIT_MS_MAX = 60_000;

export class IdleMonitor {
  readonly #hasMessages: () => boolean;
  readonly #onError: (error: unknown) => void;
  /** The number of operations in progress that keep the agent open. */
  #activeCalls = 0;
  /** The time of the most recent activity: a webhook, a call, maintenance or a message acknowledgement. */
  #lastActiveAt = Date.now();

  /** `hasMessages` returns whether any message is being processed or is waiting for its turn. */
  constructor(hasMessages: () => boolean, onError: (error: unknown) => void) {
    this.#hasMessages = hasMessages;
    this.#onError = onError;
  }

  /** Whether no work is in progress, and there has been none for the idle timeout. */
  get isIdle(): boolean {
    return !this.#isWorking() && Date.now() >= this.#lastActiveAt + IDLE_TIMEOUT_MS;
  }

  /** Restarts the idle timeout. */
  recordActivity(): void {
    this.#lastActiveAt = Date.now();
  }

  /** Runs `work`, and restarts the idle timeout when it finishes. The agent is not idle in the meantime. */
  async keepOpenDuring<T>(work: () => Promise<T>): Promise<T> {
    this.#activeCalls += 1;
    try {
      return await work();
    } finally {
      this.#activeCalls -= 1;
      this.recordActivity();
    }
  }

  /**
   * Waits for the idle timeout. Resolves with `true` if the endpoint has gone quiet and `webhook` is subscribed to
   * every topic, or with `false` if work arrived or `OFFLINE_WAIT_MS_MAX` passed first. Work can also arrive during the
   * last step, so check `isIdle` before closing.
   *
   * Throws if `closing` aborts, or if by that deadline the agent is only waiting for a deployment that is unreachable
   * or is throttling it.
   */
  async waitForQuiet(endpoint: Endpoint, webhook: WebhookTarget, closing: AbortSignal): Promise<boolean> {
    const waiting = linkedController(closing);
    const { signal } = waiting;
    const cancel = startTimer(() => waiting.abort(), OFFLINE_WAIT_MS_MAX);
    try {
      return await abortable(this.#waitWithoutDeadline(endpoint, webhook, signal), signal);
    } catch (error) {
      if (!signal.aborted || closing.aborted) throw error;
      const { connection, limits } = endpoint.state;
      if (this.#isWorking() || (connection.state === "online" && limits.length === 0)) return false;
      const why = limits[0] ? `is throttling it (limit ${limits[0].category})` : `is unreachable: ${connection.detail}`;
      throw new Error(`the agent is closing with unfinished work because the deployment ${why}`);
    } finally {
      cancel();
      waiting.abort();
    }
  }

  async #waitWithoutDeadline(endpoint: Endpoint, webhook: WebhookTarget, signal: AbortSignal): Promise<boolean> {
    await sleepOrThrow(this.#isWorking() ? IDLE_TIMEOUT_MS : this.#lastActiveAt + IDLE_TIMEOUT_MS - Date.now(), signal);
    if (!this.isIdle) return false;
    await waitUntilIdle(internalsOf(endpoint), { quietMs: IDLE_TIMEOUT_MS, signal });
    if (!this.isIdle) return false;
    // Wait until every topic that the agent reads has a push subscription.
    await endpoint.enablePush(webhook).catch((thrown: unknown) => {
      // The deployment has no capacity to register the webhook at all. That is not fatal, because the periodic sweep
      // (`maintenance.ts`) still finds new envelopes.
      if (!hasCode(thrown, "resource-exhausted")) throw thrown;
      this.#onError(thrown);
    });
    return true;
  }

  #isWorking(): boolean {
    return this.#activeCalls > 0 || this.#hasMessages();
  }
}
