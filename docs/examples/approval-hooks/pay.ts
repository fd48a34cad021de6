// A tool that pays only what a person has approved. `ai_sdk.ts` and `openai_agents.ts` give it to a model.

import type { Endpoint } from "@conclave/client";
import { requestApproval } from "@conclave/client/app";
import { z } from "zod";

export const Payment = z.object({ to: z.string(), euros: z.number().positive() });

/** Asks inside the tool, so that one run of it has one approval. Returns what the model is told. */
export async function payIfApproved(endpoint: Endpoint, user: string, asked: z.infer<typeof Payment>): Promise<string> {
  // Every call gets a new key. Never make one from the model's id of the tool call: providers repeat those ids, so the second
  // payment would get the first one's approval, and some ids are longer than a key may be.
  //
  // After a crash, this asks again. To resume instead, use your own id of the invoice. The result may then have `wasStored`, and
  // may have been paid already: only the idempotency key below keeps it from being paid twice.
  const key = crypto.randomUUID();
  const { outcome, input, decisions } = await requestApproval(endpoint, `user:${user}`, {
    key,
    // The model's words go into `input`, so they cannot change the question.
    text: "Make this payment?",
    input: asked,
    editable: { euros: { type: "number", minimum: 0.01, maximum: asked.euros } },
  });
  if (outcome !== "approved" && outcome !== "edited") return `Not paid: ${decisions[0]?.note ?? outcome}`;

  // After an edit, only the result's `input` has the approved amount.
  const { to, euros } = Payment.parse(input);
  console.log(`Paying ${euros} EUR to ${to}, with the idempotency key ${key}`); // Call your payment service here.
  return `Paid ${euros} EUR to ${to}.${outcome === "edited" ? " The approver lowered the amount." : ""}`;
}
