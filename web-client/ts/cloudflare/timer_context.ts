/**
 * Calls the app's `onTimer` with a context and timeouts. A timer often wakes an agent that has not yet read its latest
 * posts, and the app must not act on a deadline without them, so the context provides a way to catch up.
 */
import type { ConversationCache } from "../endpoint/conversation_cache.js";
import type { Endpoint } from "../endpoint/endpoint.js";
import { internalsOf } from "../endpoint/internals.js";
import { canonicalAddress, checkAddress } from "../rules/addresses.js";
import { ConclaveError } from "../rules/errors.js";
import type { PostEvent } from "../rules/events.js";
import type { Address } from "../rules/types.js";
import { withDeadline } from "../time/timer.js";
import type { JobContext } from "./jobs/job_queue.js";
import { withTimeout } from "./with_timeout.js";

/**
 * The timeout for `onTimer`. The call holds a handler slot while it runs, so with the default `concurrency` it blocks
 * all messages.
 */
const CALL_MS_MAX = 60_000;
const CATCH_UP_MS_MAX = 30_000;

/** The context passed to `onTimer` along with the timer's name. */
export interface TimerContext {
  /** The open endpoint. Do not retain it, close it, or read its `messages()`. */
  readonly endpoint: Endpoint;
  /**
   * Reads everything that the backend held for a conversation at the time of the call, even if a webhook was lost.
   * Resolves with the conversation's uncertified posts. Read the history afterwards for the certified ones; a post may
   * appear in both.
   *
   * Rejects after 30 seconds, for example during an outage or a flood of messages, or if an exhausted quota has stopped
   * the conversation. Let the error propagate to have the timer retried. A conversation that the agent has not accepted
   * is not read.
   */
  readonly catchUp: (address: Address) => Promise<readonly PostEvent[]>;
  /** Aborts when the `onTimer` call finishes or times out, or when the agent closes. */
  readonly signal: AbortSignal;
}

export type TimerHandler = (name: string, context: TimerContext) => void | Promise<void>;

export function callTimerHandler(handle: TimerHandler, name: string, { endpoint, closing }: JobContext): Promise<void> {
  return withTimeout("`onTimer`", CALL_MS_MAX, closing, (signal) =>
    handle(name, { endpoint, signal, catchUp: (address) => catchUpConversation(endpoint, address, signal) }),
  );
}

async function catchUpConversation(endpoint: Endpoint, given: Address, outer: AbortSignal): Promise<PostEvent[]> {
  checkAddress(given);
  const address = canonicalAddress(given, endpoint.address);
  const cache = internalsOf(endpoint).conversationCache as ConversationCache;
  const timeoutError = () => new Error(`the agent has not caught up with ${address} in ${CATCH_UP_MS_MAX / 1000} s`);
  await withDeadline({ ms: CATCH_UP_MS_MAX, late: timeoutError }, outer, (signal) => cache.catchUp(address, signal));
  const { quotas, posts } = endpoint.state;
  if (quotas.some((event) => event.kind === "quota" && event.address === address))
    throw new ConclaveError("resource-exhausted", `stopped reading ${address} because a quota is used up`);
  return posts.filter((post) => post.address === address);
}
