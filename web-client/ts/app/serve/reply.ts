/**
 * Sends a handler's reply idempotently, and fans it out to all devices of the sender's user. Start at `Replier.send`.
 *
 * Every post of a reply has the answered message's hash as its idempotency key. The post in that message's own conversation is
 * stored first, and the others are copied from it. So after a crash, no device gets a second reply, or a different one.
 */
import type { Endpoint } from "../../endpoint/index.js";
import { withContext } from "../../rules/content/context.js";
import { readQuestion } from "../../rules/content/question.js";
import { readContent, readContext } from "../../rules/content/read.js";
import { ConclaveError, hasCode } from "../../rules/errors.js";
import type { Address, Content, Message } from "../../rules/types.js";
import { looksLikeDevice } from "../../rules/users/principal.js";
import { recipientsOf, userOf } from "../users/devices.js";

/** The reply to a message, or nothing. */
export type Reply = string | Content | undefined | void;

const NO_ANSWER = "this agent has no answer in the required form";

/** One attempt to store a reply. */
interface Attempt {
  readonly signal: AbortSignal;
  /** Gets each post that this attempt has stored. */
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
      return reply === undefined ? undefined : await this.#store(message.address, this.#contentOf(reply), attempt);
    } catch (error) {
      if (!hasCode(error, "content-invalid", "blocked")) throw error;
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

  /** Posts a direct reply to the other devices of the author's user. A response is only for the device that asked. */
  async #copyToUser(content: Content, attempt: Attempt): Promise<void> {
    const [endpoint, { kind, author, hash }] = [this.#endpoint, this.#message];
    const { signal, onDropped } = attempt;
    const { body, context, question, response } = readContent(content);
    if (kind !== "direct" || (question ?? response) !== undefined) return;
    // The message is in another conversation, so a copy cannot name it.
    const copy = withContext(body, { at: context?.at ?? endpoint.now(), after: null, id: context?.id ?? hash });
    // Only transient errors are retried. A device that takes no more posts must not block its user's messages for ever.
    const dropUnlessTransient = (error: unknown): undefined => {
      if (signal.aborted || hasCode(error, "network-unavailable", "credential-failed")) throw error;
      return void onDropped(error);
    };
    const user = await userOf(endpoint, author, { signal }).catch(dropUnlessTransient);
    const devices = user && (await recipientsOf(endpoint, user, { signal }).catch(dropUnlessTransient));
    for (const device of devices ?? []) {
      if ((await endpoint.findSent(device, hash)) === undefined)
        await this.#store(device, copy, attempt).catch(dropUnlessTransient);
    }
  }

  async #store(to: Address, content: Content, { signal, onStored }: Attempt): Promise<Content> {
    await this.#endpoint.sendOnce(to, this.#message.hash, content, { until: "stored", signal });
    onStored(content);
    return content;
  }
}
