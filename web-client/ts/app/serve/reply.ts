/**
 * Sends a handler's reply idempotently, and gives the outbox a copy for the other devices of the sender's user. Start at `Replier.send`.
 *
 * Every post of a reply has the answered message's hash as its idempotency key. The post in that message's own conversation is
 * stored first, and the others are copied from it. So after a crash, no device gets a second reply, or a different one.
 */
import type { Endpoint } from "../../endpoint/index.js";
import { withContext } from "../../rules/content/context.js";
import { readQuestion } from "../../rules/content/question.js";
import { readContent, readContext } from "../../rules/content/read.js";
import { KEEP_MS } from "../../rules/delivery/entry.js";
import { ConclaveError, hasCode } from "../../rules/errors.js";
import type { Content, Message } from "../../rules/types.js";
import { looksLikeDevice } from "../../rules/users/principal.js";
import { Outbox } from "../delivery/outbox.js";
import { userOf } from "../users/devices.js";

/** The reply to a message, or nothing. */
export type Reply = string | Content | undefined | void;

const NO_ANSWER = "this agent has no answer in the required form";

/** One attempt to store a reply. */
interface Attempt {
  readonly signal: AbortSignal;
  /** Gets the post in the message's own conversation, if this attempt has stored it. */
  onStored(content: Content): void;
  /** Gets the error of a post that can never be sent. */
  onDropped(error: unknown): void;
}

export class Replier {
  readonly #endpoint: Endpoint;
  readonly #message: Message;
  /** `bad` could not be sent, and has been reported. Plain JavaScript can return anything as a reply. */
  #reply: { readonly kind: "given"; readonly value: unknown } | { readonly kind: "bad" };

  /** With `undefined` as the reply, it only completes one that is stored. */
  constructor(endpoint: Endpoint, message: Message, reply: unknown) {
    this.#endpoint = endpoint;
    this.#message = message;
    this.#reply = { kind: "given", value: reply };
  }

  /** Safe to repeat. It throws if a later attempt may succeed. */
  async send(attempt: Attempt): Promise<void> {
    const { address, hash } = this.#message;
    const content = (await this.#endpoint.findSent(address, hash))?.content ?? (await this.#storeFirst(attempt));
    if (content !== undefined) await this.#copyToUser(content, attempt);
  }

  /** Returns the content that was stored, if any. */
  async #storeFirst(attempt: Attempt): Promise<Content | undefined> {
    const message = this.#message;
    try {
      // An agent that has asked would otherwise wait until its deadline.
      const reply = this.#reply.kind === "bad" ? readQuestion(message)?.refuse(NO_ANSWER) : this.#reply.value;
      return reply === undefined ? undefined : await this.#store(this.#contentOf(reply), attempt);
    } catch (error) {
      if (!hasCode(error, "content-invalid", "blocked", "forgotten")) throw error;
      if (this.#reply.kind === "bad") return undefined;
      this.#reply = { kind: "bad" };
      attempt.onDropped(error);
      return this.#storeFirst(attempt);
    }
  }

  #contentOf(reply: unknown): Content {
    if (typeof reply !== "string" && !(Array.isArray(reply) && reply.length > 0))
      throw new ConclaveError("content-invalid", "a reply is a string or a list of parts; return nothing to send none");
    const { address, hash } = this.#message;
    const given = typeof reply === "string" ? undefined : readContext(reply);
    const context = given ?? { at: this.#endpoint.now(), after: hash, replyTo: hash };
    // By this id, a thread shows the posts for all devices as one message.
    return withContext(reply, looksLikeDevice(address) ? { id: hash, ...context } : context);
  }

  /** Posts a direct reply to the other devices of the author's user. A response or a decision is only for the device that asked. */
  async #copyToUser(content: Content, attempt: Attempt): Promise<void> {
    const [endpoint, { kind, author, hash }] = [this.#endpoint, this.#message];
    const { signal, onDropped } = attempt;
    const { body, context, question, response, approval } = readContent(content);
    if (kind !== "direct" || (question ?? response ?? approval) !== undefined) return;
    // Only transient errors are retried. A full store must not block a user's messages for ever.
    const dropUnlessTransient = (error: unknown): undefined => {
      if (signal.aborted || hasCode(error, "network-unavailable", "credential-failed")) throw error;
      return void onDropped(error);
    };
    const user = await userOf(endpoint, author, { signal }).catch(dropUnlessTransient);
    if (user === undefined) return;
    // The message is in another conversation, so a copy cannot name it.
    const message = { id: context?.id ?? hash, body, at: context?.at ?? endpoint.now() };
    const copy = {
      to: user,
      key: hash,
      payload: { kind: "message", message },
      until: endpoint.now() + KEEP_MS,
    } as const;
    await endpoint
      .part(Outbox)
      .add({ ...copy, audience: "current", payer: user, posted: [author] })
      .catch(dropUnlessTransient);
  }

  async #store(content: Content, { signal, onStored }: Attempt): Promise<Content> {
    await this.#endpoint.sendOnce(this.#message.address, this.#message.hash, content, { until: "stored", signal });
    onStored(content);
    return content;
  }
}
