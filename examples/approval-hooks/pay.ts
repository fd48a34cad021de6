// A model chooses a tool's arguments, and an approver can change them. So this tool names the input that people sign, waits for
// their decision, and pays only what they signed. `ai_sdk.ts` and `openai_agents.ts` give it to a model.

import type { ApprovalOptions } from "@conclave/approvals";
import { z } from "zod";
import type { Ask } from "./approver.ts";

/** A larger payment needs two people. */
const ONE_PERSON_EUROS_MAX = 1_000;

// The SDK validates a call and adds any defaults before the tool runs. `z.object` would silently drop an unknown argument
// such as `dry_run`, and the model would not know that it really pays.
export const Payment = z.strictObject({ to: z.string(), euros: z.number().min(0.01) });

/** Asks inside the tool, so that no subagent or handoff can skip the question. Returns what the model is told. */
export async function payIfApproved(ask: Ask, asked: z.infer<typeof Payment>, signal?: AbortSignal): Promise<string> {
  // The amount chooses the rule, so an edit may only lower it. Otherwise one person could raise 500 to 900,000.
  const rule: Pick<ApprovalOptions, "editable" | "need"> =
    asked.euros <= ONE_PERSON_EUROS_MAX
      ? { editable: { euros: { type: "number", minimum: 0.01, maximum: asked.euros } } }
      : { need: 2 };
  // The model's words go into `input`, so they cannot change the question.
  const answer = await ask({
    text: "Make this payment?",
    input: { to: asked.to, euros: asked.euros },
    ...rule,
    signal,
  });
  if (!answer.isApproved) return `Not paid. ${answer.reason}`;

  // From here on, never read `asked`. Do not parse the input again either: a schema that transforms values would change it.
  const { to, euros } = answer.input as typeof asked;
  console.log(`Paying ${euros} EUR to ${to}, with the idempotency key ${answer.key}`); // Call your payment service here.
  return `Paid ${euros} EUR to ${to}.${answer.isEdited ? " The approver lowered the amount." : ""}`;
}
