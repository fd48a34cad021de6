/**
 * Sends a message handler's reply at most once. A handler may run again after a crash, and the sender must not then
 * receive a second or different reply, so the incoming message's hash is used as the reply's idempotency key. Start at
 * `ReplySender.send`.
 */
import type { Endpoint } from "../endpoint/endpoint.js";
import { internalsOf } from "../endpoint/internals.js";
import { withContext } from "../rules/content/post_context.js";
import { readContent, readContext } from "../rules/content/read.js";
import { ConclaveError, hasCode } from "../rules/errors.js";
import type { Content, Message } from "../rules/types.js";

/** A message handler's return value: the text or content to reply with, or nothing to send no reply. */
export type Reply = string | Content | undefined | void;

/** The text sent in place of an invalid reply, so that the sender is not left waiting for an answer. */
const APOLOGY = "Sorry, my reply could not be sent.";

/** The abort signal and callbacks for one attempt to store a reply. */
interface ReplyAttempt {
  readonly signal: AbortSignal;
  /** Called once with the reply's content after it has been stored. */
  onStored(content: Content): void;
  /** Called with the error when a reply can never be sent, even if an apology is sent in its place. */
  onDropped(error: unknown): void;
}

export class ReplySender {
  readonly #endpoint: Endpoint;
  readonly #message: Message;
  /** The `after` field of the reply's context: the post up to which the handler has received every message. */
  readonly #after: string | null;
  /**
   * The reply or apology that still has to be sent, or `undefined` if there is none. Typed as `unknown` because a
   * handler in plain JavaScript can return any value.
   */
  #pending: unknown;

  constructor(endpoint: Endpoint, message: Message, after: string | null, reply: unknown) {
    this.#endpoint = endpoint;
    this.#message = message;
    this.#after = after;
    this.#pending = reply;
  }

  /**
   * Stores the reply for sending, or an apology if the reply is invalid. Idempotent. Drops the reply on
   * `blocked` or `forgotten`, and rethrows any other error so that the caller can retry.
   */
  async send(attempt: ReplyAttempt): Promise<void> {
    while (this.#pending !== undefined) {
      const reply = this.#pending;
      try {
        await internalsOf(this.#endpoint).pendingSends.runWithPreparation(() =>
          this.#store(validateReply(reply), attempt),
        );
        this.#pending = undefined;
      } catch (error) {
        if (!hasCode(error, "content-invalid", "blocked", "forgotten")) throw error;
        this.#pending = error.code === "content-invalid" ? fallbackForInvalidReply(reply, this.#message) : undefined;
        attempt.onDropped(error);
      }
    }
  }

  async #store(reply: string | Content, { signal, onStored }: ReplyAttempt): Promise<void> {
    const endpoint = this.#endpoint;
    const { address, hash } = this.#message;
    const hasContext = typeof reply !== "string" && hasOwnPostContext(reply, this.#message);
    const at = await endpoint.checkedNow();
    const content = hasContext ? reply : withContext(reply, { at, after: this.#after, replyTo: hash });
    await endpoint.sendOnce(address, hash, content, { until: "stored", signal }).catch((thrown: unknown) => {
      // Expected: `idempotency-conflict` if another tab has already replied to this message with different content.
      // That reply stands.
      if (!hasCode(thrown, "idempotency-conflict")) throw thrown;
    });
    onStored(content);
  }
}

/**
 * Returns whether the handler attached its own context (the record of which posts its author has seen) to `reply`. A
 * context that was merely copied from the incoming message does not count, because it describes what the sender has
 * seen rather than what this agent has seen.
 */
function hasOwnPostContext(reply: Content, { content }: Message): boolean {
  const context = readContext(reply);
  return context !== undefined && JSON.stringify(context) !== JSON.stringify(readContext(content));
}

/** Returns the text that replaces an invalid reply, or `undefined` if the message should get no reply at all. */
function fallbackForInvalidReply(reply: unknown, { content }: Message): string | undefined {
  const isEmpty = !reply || (Array.isArray(reply) && reply.length === 0);
  // Two agents whose replies always fail would otherwise apologise to each other forever.
  const isReplyToApology = readContent(content).text === APOLOGY;
  return isEmpty || isReplyToApology || reply === APOLOGY ? undefined : APOLOGY;
}

function validateReply(reply: unknown): string | Content {
  // `conclave-agent serve` returns this error as the reply when it cannot decode a program's output, so that the sender
  // receives the apology in that case too.
  if (hasCode(reply, "content-invalid")) throw reply;
  if (typeof reply === "string" || (Array.isArray(reply) && reply.length > 0)) return reply;
  throw new ConclaveError(
    "content-invalid",
    "a reply must be a string or a non-empty array of parts; return nothing to send no reply",
  );
}
