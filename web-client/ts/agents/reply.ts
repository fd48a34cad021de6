/**
 * A handler may run again after a crash, and nobody may then get a second reply, or a different one. So a reply has the message's hash as
 * its idempotency key. Start at `Replier.send`.
 */
import type { Endpoint } from "../endpoint/endpoint.js";
import { withContext } from "../rules/content/context.js";
import { readContent, readContext } from "../rules/content/read.js";
import { ConclaveError, hasCode } from "../rules/errors.js";
import type { Content, Message } from "../rules/types.js";

/** The reply to a message, or nothing. */
export type Reply = string | Content | undefined | void;

/** Sent in place of an invalid reply, so that the sender does not wait for an answer that will never come. */
const APOLOGY = "Sorry, my reply could not be sent.";

/** One attempt to store a reply. */
interface Attempt {
  readonly signal: AbortSignal;
  /** Gets the post, once. */
  onStored(content: Content): void;
  /** Receives the error of a reply that can never be sent, even if the apology is sent in its place. */
  onDropped(error: unknown): void;
}

export class Replier {
  readonly #endpoint: Endpoint;
  readonly #message: Message;
  /** What is left to send, or `undefined` if nothing is. A handler in plain JavaScript can return any value. */
  #pending: unknown;

  constructor(endpoint: Endpoint, message: Message, reply: unknown) {
    this.#endpoint = endpoint;
    this.#message = message;
    this.#pending = reply;
  }

  /** Stores the reply, or the apology if the reply is invalid. Safe to repeat. Throws if a later attempt may succeed. */
  async send(attempt: Attempt): Promise<void> {
    while (this.#pending !== undefined) {
      const reply = this.#pending;
      try {
        await this.#endpoint.pendingSends.prepare(() => this.#store(checked(reply), attempt));
        this.#pending = undefined;
      } catch (error) {
        if (!hasCode(error, "content-invalid", "blocked", "forgotten")) throw error;
        this.#pending = error.code === "content-invalid" ? apologyFor(reply, this.#message) : undefined;
        attempt.onDropped(error);
      }
    }
  }

  async #store(reply: string | Content, { signal, onStored }: Attempt): Promise<void> {
    const endpoint = this.#endpoint;
    const { address, hash } = this.#message;
    const hasContext = typeof reply !== "string" && hasOwnContext(reply, this.#message);
    const at = await endpoint.checkedNow();
    const content = hasContext ? reply : withContext(reply, { at, after: hash, replyTo: hash });
    await endpoint.sendOnce(address, hash, content, { until: "stored", signal }).catch((thrown: unknown) => {
      // Expected: another tab has replied first, and its handler has returned other words.
      if (!hasCode(thrown, "idempotency-conflict")) throw thrown;
    });
    onStored(content);
  }
}

/** An echo ends with its sender's context, which says nothing of what this agent has seen. */
function hasOwnContext(reply: Content, { content }: Message): boolean {
  const context = readContext(reply);
  return context !== undefined && JSON.stringify(context) !== JSON.stringify(readContext(content));
}

/** Returns the text that replaces an invalid reply, or `undefined` if the message should get no reply at all. */
function apologyFor(reply: unknown, { content }: Message): string | undefined {
  const isEmpty = !reply || (Array.isArray(reply) && reply.length === 0);
  // Two agents whose replies always fail would otherwise apologise to each other forever.
  const answersApology = readContent(content).text === APOLOGY;
  return isEmpty || answersApology || reply === APOLOGY ? undefined : APOLOGY;
}

function checked(reply: unknown): string | Content {
  // `conclave-agent serve` returns this error for output that it cannot decode, so that the sender gets the apology too.
  if (hasCode(reply, "content-invalid")) throw reply;
  if (typeof reply === "string" || (Array.isArray(reply) && reply.length > 0)) return reply;
  throw new ConclaveError("content-invalid", "a reply is a string or a list of parts; return nothing to send none");
}
