/**
 * The public function `serve`, which runs a handler for each incoming message so that an agent's author only has to
 * decide what to reply. This file validates the options; the loop is in `agents/server.ts`.
 */
import type { Endpoint } from "../endpoint/endpoint.js";
import { invalidOptionsError } from "../rules/errors.js";
import { createOptionCheck } from "../rules/util/options.js";
import { MessageServer } from "../agents/server.js";
import type { MessageHandler, ServeOptions } from "../agents/types.js";

const checkOptions = /* @__PURE__ */ createOptionCheck<ServeOptions>({
  concurrency: true,
  timeoutMs: true,
  preferred: true,
  canHandle: true,
  onEvent: true,
  takeOver: true,
  signal: true,
});

/**
 * Calls `handler` for each certified message, sends its reply and acknowledges the message. Resolves when the signal
 * aborts or the endpoint is closed.
 *
 * - **Each message gets at most one reply,** even after a crash. The reply is sent to the message's conversation.
 * - If the handler throws, the message is redelivered after a backoff that grows from one second to five minutes. It is
 *   also redelivered after a crash, unless its reply was already stored. In the meantime, the sender's later messages
 *   in that conversation wait.
 * - A reply that cannot be sent is reported once. If the reply is invalid but not empty, for example because it exceeds
 *   32 KiB, the sender receives "Sorry, my reply could not be sent." instead, unless the incoming message was itself
 *   that apology.
 * - Senders take turns, with all of a user's devices counting as one sender. Messages within a conversation are handled
 *   in order.
 * - Messages from blocked or suspended agents, and from retired or suspended devices, never reach the handler. The
 *   Registry's answer about a sender is cached for a minute. After that, messages wait while it is unreachable.
 * - The handler's context has the message's marks and the post that it quotes. Check both before relying on a "yes".
 * - A reply's context sets `after` to the message being answered, or to the post before the first message that is still
 *   held back in that conversation. That implies every post above it, including dropped ones. A handler that also
 *   passes later posts to its model should return its own context, created with {@link client!withContext withContext}.
 *
 * @example
 * ```ts
 * await serve(endpoint, ({ content }) => contentText(content).toUpperCase());
 * ```
 *
 * @throws {@link client!ConclaveError ConclaveError} if an option is invalid, the endpoint fails, or another loop is
 *   already reading this agent's messages.
 */
export async function serve(endpoint: Endpoint, handler: MessageHandler, options: ServeOptions = {}): Promise<void> {
  checkOptions(options);
  const { concurrency = 1, timeoutMs = 1, preferred = [], canHandle = handler, onEvent = handler } = options;
  if (![handler, canHandle, onEvent].every((one) => typeof one === "function"))
    throw invalidOptionsError("the handler, `canHandle` and `onEvent` must be functions");
  if (![concurrency, timeoutMs].every((one) => Number.isSafeInteger(one) && one > 0))
    throw invalidOptionsError("`concurrency` and `timeoutMs` must be positive integers");
  if (!Array.isArray(preferred)) throw invalidOptionsError("`preferred` must be an array of addresses");
  return new MessageServer(endpoint, handler, options).run();
}
