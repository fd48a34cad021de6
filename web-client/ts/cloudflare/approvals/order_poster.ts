/** Tells a user about an order, in replies to its "Yes". Each kind of post is sent at most once per order. */
import type { Order } from "../../agents/rules/order.js";
import type { Proposal } from "../../agents/rules/order_posts.js";
import type { Endpoint } from "../../endpoint/endpoint.js";
import { internalsOf } from "../../endpoint/internals.js";
import { withContext } from "../../rules/content/post_context.js";
import { hasCode } from "../../rules/errors.js";
import type { Content } from "../../rules/types.js";
import type { ApprovalParts } from "./order_attempt.js";
import { noticePost, outcomePost, proposalPost } from "./rules/posts.js";

export class OrderPoster {
  readonly #parts: ApprovalParts;
  readonly #endpoint: Endpoint;
  readonly #signal: AbortSignal;

  constructor(parts: ApprovalParts, endpoint: Endpoint, signal: AbortSignal) {
    this.#parts = parts;
    this.#endpoint = endpoint;
    this.#signal = signal;
  }

  postNotice(order: Order, notice: "waiting" | "delayed"): Promise<void> {
    return this.#post(order, `${order.id}:${notice}`, noticePost(this.#parts.wording, order, notice));
  }

  /** Posts how a finished order ended. If its proposal is open again, posts that instead, and deletes the order. */
  async postOutcome(order: Order): Promise<void> {
    const { wording, proposals, store } = this.#parts;
    const isReopened = proposals.get(order.user, order.conversation)?.request === order.id;
    const repeated = isReopened
      ? proposalPost(wording, order.description, JSON.parse(order.proposal) as Proposal, wording.proposedAgain)
      : undefined;
    await this.#post(order, order.id, repeated ?? outcomePost(wording, order));
    if (repeated !== undefined) store.delete(order.id);
  }

  async #post({ id, conversation }: Order, key: string, body: Content): Promise<void> {
    const endpoint = this.#endpoint;
    // `sendOnce` alone would reject a repeat whose wording a deploy has changed.
    if ((await endpoint.findSent(conversation, key)) !== undefined) return;
    await internalsOf(endpoint).pendingSends.runWithPreparation(async () => {
      const content = withContext(body, { at: await endpoint.checkedNow(), after: id, replyTo: id });
      // The user may have been erased in the meantime.
      if (this.#parts.store.get(id) === undefined) return;
      try {
        await endpoint.sendOnce(conversation, key, content, { until: "stored", signal: this.#signal });
      } catch (error) {
        // Retrying cannot help, and the user still finds the outcome in the list of orders.
        if (!hasCode(error, "blocked", "forgotten")) throw error;
        internalsOf(endpoint).log.warn("a post about an order was dropped", { order: id, code: error.code });
      }
    });
  }
}
