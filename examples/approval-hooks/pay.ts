// A tool that pays only what a person has approved. `ai_sdk.ts` and `openai_agents.ts` give it to a model.

import { z } from "zod";
import type { Ask } from "./approver.ts";

// The SDK validates a call and adds any defaults before the tool runs. `z.object` would silently drop an unknown argument
// such as `dry_run`, and the model would not know that it really pays.
export const Payment = z.strictObject({ to: z.string(), euros: z.number().min(0.01) });

/** Asks inside the tool, so that no subagent or handoff can skip the question. Returns what the model is told. */
export async function payIfApproved(ask: Ask, asked: z.infer<typeof Payment>, signal?: AbortSignal): Promise<string> {
  const answer = await ask({
    // The model's words go into `input`, so they cannot change the question.
    text: "Make this payment?",
    input: asked,
    editable: { euros: { type: "number", minimum: 0.01, maximum: asked.euros } },
    signal,
  });
  if (!answer.isApproved) return `Not paid: ${answer.reason}`;

  // Do not parse it again: a schema that transforms values would change what was signed. `editable` has limited the edit.
  const { to, euros } = answer.input as typeof asked;
  console.log(`Paying ${euros} EUR to ${to}, with the idempotency key ${answer.key}`); // Call your payment service here.
  return `Paid ${euros} EUR to ${to}.${answer.isEdited ? " The approver lowered the amount." : ""}`;
}
