/**
 * A handler may run again after a crash, and nobody may then get a second reply, or a different one. So a reply has the message's hash as
 * its idempotency key. Start at `Replier.send`.
 */
import type { Endpoint } from "../endpoint/endpoint.js";
import { withContext } from "../rules/content/context.js";
import { readContext } from "../rules/content/read.js";
import { ConclaveError, hasCode } from "../rules/errors.js";
import type { Content, Message } from "../rules/types.js";

/** The reply to a message, or nothing. */
export type Reply = string | Content | undefined | void;

/** One attempt to store a reply. */
interface Attempt {
  readonly signal: AbortSignal;
  /** Gets the post, once. */
  onStored(content: Content): void;
  /** Gets the error of a reply that can never be sent. */
  onDropped(error: unknown): void;
}

export class Replier {
  readonly #endpoint: Endpoint;
  readonly #message: Message;
  /** Plain JavaScript can return anything as a reply. */
  readonly #reply: unknown;
  /** `false` if the handler has returned nothing, or once its reply is stored or dropped. */
  #isPending: boolean;

  constructor(endpoint: Endpoint, message: Message, reply: unknown) {
    this.#endpoint = endpoint;
    this.#message = message;
    this.#reply = reply;
    this.#isPending = reply !== undefined;
  }

  /** Safe to repeat. It throws if a later attempt may succeed. */
  async send(attempt: Attempt): Promise<void> {
    if (!this.#isPending) return;
    try {
      await this.#endpoint.pendingSends.prepare(() => this.#store(checked(this.#reply), attempt));
      this.#isPending = false;
    } catch (error) {
      if (!hasCode(error, "content-invalid", "blocked", "forgotten")) throw error;
      this.#isPending = false;
      attempt.onDropped(error);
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

function checked(reply: unknown): string | Content {
  if (typeof reply === "string" || (Array.isArray(reply) && reply.length > 0)) return reply;
  throw new ConclaveError("content-invalid", "a reply is a string or a list of parts; return nothing to send none");
}
