// The agent. It lives in a Durable Object, and sleeps while it waits for a decision.

import type { ApprovalResult } from "@conclave/client/app";
import { AgentObject } from "@conclave/client/cloudflare";
import { makePdf } from "./pdf.ts";

export class Shop extends AgentObject<Env> {
  /** Asks a user to approve a purchase. A second call with the same `orderId` asks nothing new. */
  async order(user: string, orderId: string): Promise<void> {
    const quote = makePdf(["Quote from Oak & Iron", "3 office chairs: 1,240 EUR", `Order ${orderId}`]);
    await this.requestApproval(`user:${user}`, {
      key: orderId,
      text: "Buy 3 office chairs for 1,240 EUR?",
      input: { supplier: "Oak & Iron", quantity: 3, total: "1,240 EUR" },
      files: [new File([quote], "quote.pdf", { type: "application/pdf" })],
    });
  }

  /** Runs when the user has decided, even days later. After a crash it can run again, so act only once for each `key`. */
  protected onApproval({ outcome }: ApprovalResult) {
    return outcome === "approved" ? "Thank you. I have ordered the chairs." : "I have ordered nothing.";
  }

  /** Answers a chat message. This is where a model would go. */
  protected onMessage() {
    return "I am only an example, and all I can buy is chairs.";
  }
}
