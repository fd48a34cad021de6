// Calls the language model, with the AI SDK (https://ai-sdk.dev). To use another provider, change `configuredModel`.

import { createOpenAICompatible } from "@ai-sdk/openai-compatible";
import { markHidden } from "@conclave/client";
import { APICallError, type LanguageModel, type ModelMessage, RetryError, streamText, tool } from "ai";
import { z } from "zod";
import type { Draft } from "./draft.ts";

const INSTRUCTIONS = `You are a helpful assistant in a chat app. Answer briefly. You can use Markdown.
If the user wants to order something, call propose_order. The app then asks the user to confirm with a button.
You cannot place orders yourself, so never say that you have.`;

/** One line without hidden characters, so that the card shows exactly what the user signs. */
const isPlainLine = (text: string) => !/[\r\n]/.test(text) && markHidden(text) === text;

/** No tool has an `execute` function, so a call is only a suggestion, which worker/assistant.ts turns into a card. */
const TOOLS = {
  propose_order: tool({
    description: "Asks the user to confirm an order. Nothing is ordered until the user does.",
    inputSchema: z.object({ item: z.string().trim().min(1).max(100).refine(isPlainLine).describe("What to order") }),
  }),
};

/** Returns `undefined` unless MODEL_URL is a URL and MODEL_NAME is set. */
export function configuredModel({ MODEL_URL, MODEL_NAME, MODEL_API_KEY }: Env): LanguageModel | undefined {
  if (!MODEL_URL || !/^https?:\/\//.test(MODEL_URL) || !MODEL_NAME) return undefined;
  return createOpenAICompatible({ name: "model", baseURL: MODEL_URL, apiKey: MODEL_API_KEY })(MODEL_NAME);
}

/** Streams the model's text into `draft`. Resolves with the item that the model proposes to order, if there is one. */
export async function generate(model: LanguageModel, messages: ModelMessage[], draft: Draft, maxRetries = 2) {
  const { stream } = streamText({
    model,
    instructions: INSTRUCTIONS,
    messages,
    tools: TOOLS,
    maxRetries,
    abortSignal: draft.signal,
    // The loop below throws the error. The default handler would log it with the whole prompt.
    onError: () => {},
  });
  let item: string | undefined;
  for await (const part of stream) {
    if (part.type === "error") throw RetryError.isInstance(part.error) ? part.error.lastError : part.error;
    if (part.type === "text-delta") draft.append(part.text);
    // The SDK marks a call as `dynamic` if it names an unknown tool or does not match the schema.
    if (part.type === "tool-call" && !part.dynamic) item ??= part.input.item;
  }
  return item;
}

/** Whether the provider refuses this request for good, for example because of its content, its length or a wrong key. */
export function isRejection(error: unknown): boolean {
  const { statusCode = 0, isRetryable } = Object(error);
  return statusCode >= 400 && statusCode < 500 && !isRetryable;
}

/** No API says whether a model accepts pictures, so we find out by sending one. llama.cpp refuses with status 500. */
export function mayRefusePictures(error: unknown): boolean {
  return APICallError.isInstance(error) && (isRejection(error) || error.statusCode === 500);
}
