// The agent. It lives in a Durable Object, and sleeps while it waits for a decision.

import { ConclaveError } from "@conclave/client";
import type { ApprovalResult } from "@conclave/approvals";
import { ApprovalAgent } from "@conclave/approvals/cloudflare";
import { makePdf } from "./pdf.ts";

/** `conclave operate erase-user` does not know the shop's own rows, so they have this hash in place of an address. */
async function buyerHash(user: string, orderId: string): Promise<string> {
  const hash = await crypto.subtle.digest("SHA-256", new TextEncoder().encode(`${orderId}/${user}`));
  return btoa(String.fromCharCode(...new Uint8Array(hash)));
}

export class Shop extends ApprovalAgent<Env> {
  /** Starts a user's purchase. A second call with the same `orderId` asks nothing new. Returns false if that id is taken. */
  async order(user: string, orderId: string): Promise<boolean> {
    const buyer = await buyerHash(user, orderId);
    const found = await this.findApproval(orderId);
    // After a restore, a user can ask again for an order that was open.
    const isFree = found === undefined || (found.status === "lost" && found.to.includes(`user:${user}`));
    const isNew = isFree && this.#buyerOf(orderId) === undefined;
    // Before the request, so that a crash cannot leave an order without its buyer.
    if (isNew) this.ctx.storage.kv.put(`buyer/${orderId}`, buyer);
    if (this.#buyerOf(orderId) !== buyer) return false;
    try {
      await this.#ask(user, orderId);
      return true;
    } catch (error) {
      // For example, a program has used this key over HTTP.
      if (!(error instanceof ConclaveError) || error.code !== "idempotency-conflict") throw error;
      return false;
    }
  }

  #buyerOf(orderId: string): string | undefined {
    return this.ctx.storage.kv.get(`buyer/${orderId}`);
  }

  async #ask(user: string, orderId: string): Promise<void> {
    const quote = makePdf(["Quote from Oak & Iron", "Office chairs: 410 EUR each", `Order ${orderId}`]);
    // `causedBy` counts the request against the buyer's limits, so that one buyer cannot block the others.
    // To ask a team, pass a list such as ["user:ann@example.org", "user:ben@example.org"]. With `need: 2` in place
    // of `editable`, two of them must approve. If you change `input`, change `onApproval` too.
    await this.requestApproval(`user:${user}`, {
      key: orderId,
      causedBy: `user:${user}`,
      text: "Buy up to 3 office chairs for 410 EUR each?",
      input: { supplier: "Oak & Iron", quantity: 3 },
      editable: { quantity: { type: "integer", minimum: 1, maximum: 3 } },
      files: [new File([quote], "quote.pdf", { type: "application/pdf" })],
    });
  }

  /** Withdraws the request if it is still open. Returns false unless this user has started the order. */
  async cancel(user: string, orderId: string): Promise<boolean> {
    const buyer = await buyerHash(user, orderId);
    if (this.#buyerOf(orderId) !== buyer || !(await this.findApproval(orderId))) return false;
    await this.withdrawApproval(orderId, { note: "The order was cancelled." });
    return true;
  }

  /** Runs when an order's request has ended, even days later. `input` has the person's edit. */
  protected onApproval({ key, outcome, input }: ApprovalResult) {
    const { quantity } = input as { quantity: number };
    if (outcome !== "approved" && outcome !== "edited") return "I have ordered nothing.";
    // After a crash this runs again. Give your supplier `key` as its idempotency key, so that it delivers once.
    this.ctx.storage.kv.put(`order/${key}`, { quantity });
    return `Thank you. I have ordered the chairs: ${quantity} for ${quantity * 410} EUR.`;
  }

  /** Where a program that has asked over HTTP hears that its request has ended. `onApproval` does not run for it. */
  protected approvalCallback() {
    return { url: this.env.APPROVALS_CALLBACK, secret: this.env.APPROVALS_SECRET };
  }

  /** Answers a chat message. This is where a model would go. */
  protected onMessage() {
    return "I am only an example, and all I can buy is chairs.";
  }
}
