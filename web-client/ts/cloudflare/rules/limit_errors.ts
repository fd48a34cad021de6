/**
 * Converts an endpoint's limit events to errors for `AgentObject.onError`. Nothing else monitors the endpoint in a
 * Durable Object, so a limit could otherwise stall the agent unnoticed. Does no I/O.
 */
import { ConclaveError } from "../../rules/errors.js";
import type { EndpointEvent } from "../../rules/events.js";

/** The shortest rate-limit delay worth reporting. Shorter delays merely smooth out a burst. */
const WAIT_MS_MIN = 5_000;

/**
 * The number of reports after which per-conversation limits are ignored, because strangers can trigger any number of
 * them.
 */
const REPORTS_MAX = 100;

const limitError = (message: string) => new ConclaveError("resource-exhausted", message, { retryable: true });

function toLimitError(event: EndpointEvent, now: number): ConclaveError | undefined {
  if (event.kind === "limit" && (event.retryAt ?? 0) - now >= WAIT_MS_MIN)
    return limitError(`the agent is waiting because the deployment is throttling it (limit ${event.category})`);
  if (event.kind === "quota" && event.usedUpBy !== null)
    return limitError(
      `stopped reading ${event.address} because ${event.usedUpBy} has used up its quota: call \`accept\``,
    );
  if (event.kind === "member-full" && event.isFull)
    return limitError(`${event.member} has stopped reading ${event.address} because a storage quota is used up`);
  if (event.kind === "invitation" && event.isWaiting)
    return limitError(`an invitation from ${event.from} is pending: call \`accept\`, or raise the quota for strangers`);
  if (event.kind === "storage" && event.pressure === "full")
    return new ConclaveError("quota-exceeded", "the store is full");
  return undefined;
}

/**
 * Deduplicates limit events so that each limit is reported once. The agent creates a new instance each time it wakes.
 */
export class LimitErrorDeduplicator {
  readonly #reported = new Set<string>();
  readonly #admitsAll: boolean;

  /**
   * `admitsAll` is whether the agent accepts every invitation. Only then does a pending invitation indicate an
   * exhausted quota; otherwise it is just waiting for the app's decision.
   */
  constructor(admitsAll: boolean) {
    this.#admitsAll = admitsAll;
  }

  /** Returns the error to report for an event, or `undefined` if there is none or it has already been reported. */
  errorToReport(event: EndpointEvent, now: number): ConclaveError | undefined {
    if (event.kind === "invitation" && !this.#admitsAll) return undefined;
    const error = toLimitError(event, now);
    if (error === undefined || this.#reported.has(error.message)) return undefined;
    // Cap only per-conversation reports, so that an agent-wide limit is still reported after a flood of invitations.
    if ("address" in event && this.#reported.size >= REPORTS_MAX) return undefined;
    this.#reported.add(error.message);
    return error;
  }
}
