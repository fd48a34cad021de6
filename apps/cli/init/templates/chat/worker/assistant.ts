// The app's own agent. It lives in a Durable Object, and sleeps until somebody writes to it.

import { contentText, type Message, type UserAddress } from "@conclave/client";
import type { MessageContext } from "@conclave/client/app";
import { AgentObject } from "@conclave/client/cloudflare";
import { Orders, readChoice } from "./orders.ts";

export class Assistant extends AgentObject<Env> {
  readonly #orders = new Orders(this.ctx.storage.kv);

  /**
   * Receives each post once it is certified, and returns the reply. For a language model, see `--template assistant`.
   */
  protected onMessage(message: Message, { from }: MessageContext) {
    const choice = readChoice(message);
    if (choice) return this.use((endpoint) => this.#orders.decide(endpoint, message, choice));

    const text = contentText(message.content);
    const item = /^order (.{1,100})$/i.exec(text)?.[1];
    if (item) return this.#orders.propose(from, item, message);
    // A typed "yes" or "no" does not identify a proposal, so it cannot answer one.
    if (/^(yes|no)\b/i.test(text)) return "A typed reply does not count. To answer, press a button on the card.";

    const words = text.match(/\S+/g)?.length ?? 0;
    return `We have both signed and stored your ${words === 1 ? "word" : `${words} words`}. Try "order a pizza".`;
  }

  /** Called by `conclave operate erase-user`. */
  protected onErase(user: UserAddress) {
    this.#orders.erase(user);
  }
}
