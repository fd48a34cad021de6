/**
 * An agent's author should write only what to answer. The public function `serve` runs that handler for each incoming message. It validates
 * the options, and `agents/server.ts` has the loop.
 */
import type { Endpoint } from "../endpoint/endpoint.js";
import { invalidOptions } from "../rules/errors.js";
import { optionCheck } from "../rules/util/options.js";
import { partsOf } from "./parts.js";
import { Server } from "../agents/server.js";
import type { MessageHandler, ServeOptions } from "../agents/types.js";

const checkOptions = /* @__PURE__ */ optionCheck<ServeOptions>({
  concurrency: true,
  timeoutMs: true,
  preferred: true,
  admits: true,
  onEvent: true,
  takeOver: true,
  signal: true,
});

/**
 * Hands each certified message to `handler`, sends its reply, and acknowledges the message. Resolves when the signal aborts or the
 * endpoint is closed.
 *
 * - **A message gets at most one reply,** also after a crash. The reply goes to the conversation of that message.
 * - If the handler throws, the message comes again after a wait that grows from a second to five minutes. It also comes again after a
 *   crash, unless its reply was stored. Meanwhile that sender's later messages in the conversation wait.
 * - A reply that cannot be sent is reported once. If it is invalid but not empty, for example over 32 KiB, the sender gets
 *   "Sorry, my reply could not be sent." instead, unless the message itself was that apology.
 * - The senders take turns, all devices of a user as one, and each conversation keeps its order.
 * - The handler gets no message of a blocked agent or of a retired or suspended device.
 * - A reply's context names the answered message as `after`, which stands for every post above it, including skipped ones.
 *   A handler that also gives its model later posts should return its own context, made with {@link client!withContext withContext}.
 *
 * @example
 * ```ts
 * await serve(endpoint, ({ content }) => contentText(content).toUpperCase());
 * ```
 *
 * @throws {@link client!ConclaveError ConclaveError} for an invalid option, if the endpoint fails, or if another loop already reads this
 * agent's messages.
 */
export async function serve(endpoint: Endpoint, handler: MessageHandler, options: ServeOptions = {}): Promise<void> {
  checkOptions(options);
  const { concurrency = 1, timeoutMs = 1, preferred = [], admits = handler, onEvent = handler } = options;
  if (![handler, admits, onEvent].every((one) => typeof one === "function"))
    throw invalidOptions("the handler, `admits` and `onEvent` are functions");
  if (![concurrency, timeoutMs].every((one) => Number.isSafeInteger(one) && one > 0))
    throw invalidOptions("`concurrency` and `timeoutMs` are positive whole numbers");
  if (!Array.isArray(preferred)) throw invalidOptions("`preferred` is a list of addresses");
  return new Server(partsOf(endpoint), handler, options).run();
}
