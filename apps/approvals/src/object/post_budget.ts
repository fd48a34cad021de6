/**
 * A sender could use up an agent's quota at the deployment by provoking requests for approval. An `AgentObject` has daily budgets against
 * that for its replies, one for each user or agent. This adapter charges the posts of approvals to the same budgets.
 */
import type { Content, UserAddress } from "@conclave/client";
import type { ReplyBudget } from "@conclave/client/extension";
import type { Budget } from "../delivery/device_queue.js";
import type { Kind, Payer } from "../delivery/rules/entry.js";

export class PostBudget implements Budget {
  readonly #replies: ReplyBudget;

  constructor(replies: ReplyBudget) {
    this.#replies = replies;
  }

  /** An outcome may overdraw the budget, or a device would show an ended request as open. */
  allows(payer: Payer, kind: Kind): boolean {
    return this.#replies.allows(payer, { mayOverdraw: kind === "outcome" });
  }

  charge(payer: Payer, kind: Kind, content: Content): void {
    this.#replies.charge(payer, kind === "message" ? "message" : "other", content);
  }

  /** Deletes a user's second budget, which pays for the posts to her idle and later devices. The `AgentObject` deletes her main budget. */
  forgetDevicesOf(user: UserAddress): void {
    this.#replies.forget(`devices of ${user}` satisfies Payer);
  }
}
