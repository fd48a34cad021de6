/** Tells a user about an order, in replies to its "Yes". Each kind of post is sent at most once per order. */
import type { Order } from "../../agents/rules/order.js";
import type { Proposal } from "../../agents/rules/order_posts.js";
import { internalsOf } from "../../endpoint/internals.js";
import { withContext } from "../../rules/content/post_context.js";
import { hasCode } from "../../rules/errors.js";
import type { Content } from "../../rules/types.js";
import { type OrderStep, withStepTimeout } from "./order_attempt.js";
import { noticePost, outcomePost, proposalPost } from "./rules/posts.js";

/** Tells the user why an order has not finished yet. */
export function postNotice(order: Order, notice: "waiting" | "delayed", step: OrderStep): Promise<void> {
  return post(order, `${order.id}:${notice}`, noticePost(step.wording, order, notice), step);
}

/** Posts how a finished order ended. If its proposal is open again, posts that instead, and deletes the order. */
export async function postOutcome(order: Order, step: OrderStep): Promise<void> {
  const { wording, proposals, store } = step;
  const isReopened = proposals.get(order.user, order.conversation)?.request === order.id;
  const repeated = isReopened
    ? proposalPost(wording, order.description, JSON.parse(order.proposal) as Proposal, wording.proposedAgain)
    : undefined;
  await post(order, order.id, repeated ?? outcomePost(wording, order), step);
  if (repeated !== undefined) store.delete(order.id);
}

function post({ id, conversation }: Order, key: string, body: Content, step: OrderStep): Promise<void> {
  const { endpoint, store } = step;
  return withStepTimeout(step.signal, async (signal) => {
    // `sendOnce` alone would reject a repeat whose wording a deploy has changed.
    if ((await endpoint.findSent(conversation, key)) !== undefined) return;
    await internalsOf(endpoint).pendingSends.runWithPreparation(async () => {
      const content = withContext(body, { at: await endpoint.checkedNow(), after: id, replyTo: id });
      // The user may have been erased in the meantime.
      if (store.get(id) === undefined) return;
      await endpoint.sendOnce(conversation, key, content, { until: "stored", signal }).catch((error: unknown) => {
        // Retrying cannot help, and the user still finds the outcome in the list of orders.
        if (!hasCode(error, "blocked", "forgotten")) throw error;
        internalsOf(endpoint).log.warn("a post about an order was dropped", { order: id, code: error.code });
      });
    });
  });
}
