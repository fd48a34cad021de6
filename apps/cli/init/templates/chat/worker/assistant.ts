// The app's own agent. It lives in a Durable Object, and sleeps until somebody writes to it.

import { contentText, type Message, type UserAddress } from "@conclave/client";
import { AgentObject, type MessageContext, type TimerContext } from "@conclave/client/cloudflare";
import { ACTIONS } from "./actions.ts";
import { PRESS_A_BUTTON, type Proposal, readChoice } from "./order_posts.ts";
import { OrderProcessor } from "./orders.ts";
import { getTermNames } from "./proposals.ts";

export class Assistant extends AgentObject<Env> {
  readonly #orders = new OrderProcessor(this.ctx.storage, {
    setTimer: (name, at) => this.setTimer(name, at),
    onError: (error, ids) => this.onError(error, ids),
  });

  protected options() {
    // An order's timer occupies one slot, so with the default of 1 a slow action would hold up every chat.
    return { concurrency: 2 };
  }

  /**
   * Receives each post once it is certified, and returns the reply. For a language model, see `--template assistant`.
   */
  protected onMessage(message: Message, { from }: MessageContext) {
    const choice = readChoice(message);
    if (choice) return this.withEndpoint((endpoint) => this.#orders.handleChoice(endpoint, from, message, choice));

    const text = contentText(message.content);
    const proposal = parseCommand(text);
    if (proposal) return this.#orders.propose(from, proposal, message);
    if (/^(yes|no)\b/i.test(text)) return PRESS_A_BUTTON;

    const words = text.match(/\S+/g)?.length ?? 0;
    return `We have both signed and stored your ${words === 1 ? "word" : `${words} words`}. Try "order a pizza".`;
  }

  protected onTimer(name: string, context: TimerContext) {
    return this.#orders.onTimer(name, context);
  }

  /** Called by `conclave operate erase-user`. */
  protected onErase(user: UserAddress) {
    this.#orders.erase(user);
  }

  listOrders(user: UserAddress, before: string | null) {
    return this.#orders.list(user, before);
  }

  readReceipt(user: UserAddress, id: string) {
    return this.#orders.receipt(user, id);
  }
}

/** Parses an action's name followed by one word per term, such as "order a pizza". The last term takes all the rest. */
function parseCommand(text: string): Proposal | undefined {
  const [first, ...words] = text.trim().split(/\s+/);
  const action = first.toLowerCase();
  if (!Object.hasOwn(ACTIONS, action)) return undefined;
  const names = getTermNames(action);
  const valueAt = (index: number) => words.slice(index, index < names.length - 1 ? index + 1 : undefined).join(" ");
  return { action, terms: Object.fromEntries(names.map((name, index) => [name, valueAt(index)])) };
}
