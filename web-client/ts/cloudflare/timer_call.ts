/**
 * A timer often wakes an agent that has not read its newest posts, and a deadline must not be decided without them. So the app's
 * `onTimer` gets a way to catch up. This file makes one such call, with its time limits.
 */
import type { ConversationCache } from "../endpoint/conversation_cache.js";
import type { Endpoint } from "../endpoint/endpoint.js";
import { canonicalAddress, checkAddress } from "../rules/addresses.js";
import { ConclaveError } from "../rules/errors.js";
import type { PostEvent } from "../rules/events.js";
import type { Address } from "../rules/types.js";
import { abortable } from "../rules/util/abort.js";
import { withDeadline } from "../time/timer.js";

/** The call occupies a slot meanwhile, so with the default `concurrency` all messages wait. */
const CALL_MS_MAX = 60_000;
const CATCH_UP_MS_MAX = 30_000;

/** What `onTimer` gets beside the timer's name. */
export interface TimerContext {
  /** The open endpoint. Do not keep it, close it, or read its `messages()`. */
  readonly endpoint: Endpoint;
  /**
   * Resolves when the agent has read all that the backend had of a conversation at this call, also if a webhook was lost. The result
   * has its posts that are not certified. Read the history afterwards for the others; a post may be in both.
   *
   * Rejects after 30 seconds, as in an outage or a flood, and if a used-up quota has stopped the conversation. Let that error
   * pass, and the timer comes again. A conversation that the agent has not admitted stays unread.
   */
  readonly catchUp: (address: Address) => Promise<readonly PostEvent[]>;
  /** Aborts when the call is over or has taken too long, or when the agent closes. */
  readonly signal: AbortSignal;
}

/** Rejects at the time limit, even if `handle` ignores its signal. */
export function callWithContext(
  endpoint: Endpoint,
  closing: AbortSignal,
  handle: (context: TimerContext) => Promise<void>,
): Promise<void> {
  const late = () => new Error(`\`onTimer\` took longer than ${CALL_MS_MAX / 1000} s`);
  return withDeadline({ ms: CALL_MS_MAX, late }, closing, (signal) =>
    abortable(handle({ endpoint, signal, catchUp: (address) => catchUp(endpoint, address, signal) }), signal),
  );
}

async function catchUp(endpoint: Endpoint, given: Address, outer: AbortSignal): Promise<PostEvent[]> {
  checkAddress(given);
  const address = canonicalAddress(given, endpoint.address);
  const cache = endpoint.conversationCache as ConversationCache;
  const late = () => new Error(`the agent has not caught up with ${address} in ${CATCH_UP_MS_MAX / 1000} s`);
  await withDeadline({ ms: CATCH_UP_MS_MAX, late }, outer, (signal) => cache.catchUp(address, signal));
  const { quotas, posts } = endpoint.state;
  if (quotas.some((event) => event.kind === "quota" && event.address === address))
    throw new ConclaveError("resource-exhausted", `${address} is not read, because a quota is used up`);
  return posts.filter((post) => post.address === address);
}
