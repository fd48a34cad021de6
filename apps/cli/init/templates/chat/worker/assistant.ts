// The app's own agent. It lives in a Durable Object, and sleeps until somebody writes to it.

import { contentText, type Message, type UserAddress } from "@conclave/client";
import { type Proposal, readChoice } from "@conclave/client/app";
import { AgentObject, Approvals, type MessageContext } from "@conclave/client/cloudflare";
import { ACTIONS } from "./actions.ts";
import { PRESS_A_BUTTON, WORDING } from "./wording.ts";

export class Assistant extends AgentObject<Env> {
  readonly #approvals = new Approvals(this, { actions: ACTIONS, wording: WORDING });

  /**
   * Receives each post once it is certified, and returns the reply. For a language model, see `--template assistant`.
   */
  protected async onMessage(message: Message, context: MessageContext) {
    if (readChoice(message)) return this.#approvals.answer(message, context);

    const text = contentText(message.content);
    const proposal = parseCommand(text);
    if (proposal) return this.#approvals.propose(message, context, proposal);
    if (/^(yes|no)\b/i.test(text) && (await this.#approvals.hasOpenProposal(message, context))) return PRESS_A_BUTTON;

    const words = text.match(/\S+/g)?.length ?? 0;
    return `We have both signed and stored your ${words === 1 ? "word" : `${words} words`}. Try "order a pizza".`;
  }

  listOrders(user: UserAddress, before: string | null) {
    return this.#approvals.list(user, before);
  }

  readReceipt(user: UserAddress, id: string) {
    return this.#approvals.receipt(user, id);
  }
}

/** Parses an action's name followed by one word per term, such as "order a pizza". The last term takes all the rest. */
function parseCommand(text: string): Proposal | undefined {
  const [first, ...words] = text.trim().split(/\s+/);
  const action = first.toLowerCase();
  if (!Object.hasOwn(ACTIONS, action)) return undefined;
  const names = Object.keys(ACTIONS[action].terms.shape);
  const valueAt = (index: number) => words.slice(index, index < names.length - 1 ? index + 1 : undefined).join(" ");
  return { action, terms: Object.fromEntries(names.map((name, index) => [name, valueAt(index)])) };
}
