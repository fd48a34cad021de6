// Calls the language model, with the AI SDK (https://ai-sdk.dev).

import type { JsonValue } from "@conclave/client";
import type { Proposal } from "@conclave/client/app";
import { type LanguageModelMiddleware, type ModelMessage, RetryError, streamText, tool, wrapLanguageModel } from "ai";
import { ACTIONS } from "./actions.ts";
import type { DraftReply } from "./draft.ts";
import type { Model } from "./provider.ts";
import { ReasoningFilter } from "./reasoning.ts";
import { byteLength } from "./utf8.ts";

const INSTRUCTIONS = `You are a helpful assistant in a chat app. Answer briefly. You can use Markdown.
If the user asks for something that a tool offers, call that tool. The app then asks the user to confirm with a button.
You cannot carry out or cancel anything yourself, so never say that you have. A typed "yes" confirms nothing.`;

const TOOL_PREFIX = "propose_";

/** Returns the name of the tool that proposes an action. */
export const toToolName = (action: string) => TOOL_PREFIX + action;

/**
 * The tools offered to the model, one for each action. None has an `execute` function, so a call is only a suggestion,
 * which worker/assistant.ts turns into a proposal card.
 */
const TOOLS = Object.fromEntries(
  Object.entries(ACTIONS).map(([action, { purpose, terms }]) => [
    toToolName(action),
    tool({ description: `${purpose} Nothing happens until the user confirms.`, inputSchema: terms }),
  ]),
);

/** The maximum total length of the tool call arguments in one answer, in characters. */
const TOOL_INPUT_MAX = 10_000;

/**
 * The maximum size of the text and reasoning in one answer. The model may continue after the draft is full, because a
 * later `</think>` can reveal that the text so far was reasoning.
 */
const OUTPUT_BYTES_MAX = 128 * 1024;

/** The finish reasons of a complete answer: the AI SDK's two, and providers' synonyms that it does not translate. */
const NORMAL_ENDINGS = ["stop", "tool-calls", "eos", "eos_token", "end_turn"];

const isNormalEnding = (reason: string, raw = "") => NORMAL_ENDINGS.includes(reason === "other" ? raw : reason);

/**
 * Streams the model's text into `draft`. Resolves with one entry per tool call: its proposal, or `undefined` if the
 * call is invalid.
 */
export async function generate(model: Model, messages: ModelMessage[], draft: DraftReply, maxRetries = 2) {
  const { stream } = streamText({
    model: wrapLanguageModel({ model, middleware: draftMiddleware(draft) }),
    instructions: INSTRUCTIONS,
    messages,
    tools: TOOLS,
    maxRetries,
    abortSignal: draft.signal,
    // The loop below throws the error. The default handler would log it with the whole prompt.
    onError: () => {},
  });
  const calls: (Proposal | undefined)[] = [];
  let isComplete = false;
  for await (const part of stream) {
    if (part.type === "error") throw RetryError.isInstance(part.error) ? part.error.lastError : part.error;
    // The SDK marks a call as `dynamic` if it names an unknown tool or does not match the schema.
    if (part.type === "tool-call") calls.push(part.dynamic ? undefined : toProposal(part));
    if (part.type === "finish") isComplete = isNormalEnding(part.finishReason, part.rawFinishReason);
  }
  if (!isComplete || draft.isTruncated) draft.end("cut-off");
  return calls;
}

function toProposal({ toolName, input }: { toolName: string; input: unknown }): Proposal {
  return { action: toolName.slice(TOOL_PREFIX.length), terms: input as JsonValue };
}

/**
 * Returns middleware that appends the model's answer to `draft` and hides all deltas from `streamText`. That function
 * retains about 1 KB per delta until the answer ends, so a few dozen long answers would exceed a Durable Object's 128
 * MB of memory.
 */
function draftMiddleware(draft: DraftReply): LanguageModelMiddleware {
  return {
    async wrapStream({ doStream }) {
      const { stream, ...rest } = await doStream();
      const filter = new ReasoningFilter(draft);
      let outputBytes = 0;
      let toolInputLength = 0;
      const others = stream.pipeThrough(
        new TransformStream({
          transform(part, output) {
            if (part.type === "text-delta") filter.write(part.delta);
            if (part.type === "finish") filter.end(isNormalEnding(part.finishReason.unified, part.finishReason.raw));
            if (part.type === "text-delta" || part.type === "reasoning-delta") outputBytes += byteLength(part.delta);
            else if (part.type === "tool-input-delta") toolInputLength += part.delta.length;
            else output.enqueue(part);
            if (outputBytes > OUTPUT_BYTES_MAX || toolInputLength > TOOL_INPUT_MAX) draft.end("cut-off");
          },
        }),
      );
      return { ...rest, stream: others };
    },
  };
}
