// Connects to an OpenAI-compatible API, and classifies its errors. To use another AI SDK provider, change
// `configuredModel`.
//
// Workers AI goes through this code too, because Cloudflare's `workers-ai-provider` 4.0.0 silently drops the tokens
// that arrive as numbers (https://github.com/cloudflare/ai/issues/651).

import { createOpenAICompatible } from "@ai-sdk/openai-compatible";
import { AISDKError, APICallError, type wrapLanguageModel } from "ai";

export type Model = ReturnType<typeof wrapLanguageModel>;

/** The maximum length of one server-sent event, or of an error response, in characters. */
const EVENT_LENGTH_MAX = 256 * 1024;

/** Roughly what fits into a post. Many models on Workers AI stop after 256 tokens unless the request sets a limit. */
const WORKERS_AI_TOKENS_MAX = 8_192;

/** Matches a token such as `6`, which Workers AI can send without quotes. It cannot match inside a JSON string. */
const UNQUOTED_TOKEN = /("(?:content|reasoning|reasoning_content|arguments)": ?)(-?\d[\d.eE+-]*|true|false)/g;

/** Matches the errors with status 400 or 429 that report a spent budget, a wrong API key or an unknown model. */
const ACCOUNT_PROBLEM =
  /insufficient_quota|credit.balance|(spend|usage)_limit|free allocation|valid API key|No such model/i;

/** Returns the configured language model, or `undefined` unless MODEL_URL is an HTTP(S) URL and MODEL_NAME is set. */
export function configuredModel({ MODEL_URL, MODEL_NAME, MODEL_API_KEY }: Env): Model | undefined {
  if (!MODEL_URL || !/^https?:\/\//.test(MODEL_URL) || !MODEL_NAME) return undefined;
  const settings = { name: "model", baseURL: MODEL_URL, apiKey: MODEL_API_KEY };
  return createOpenAICompatible({ ...settings, fetch: (url, init) => fetchCompletion(String(url), init) })(MODEL_NAME);
}

/**
 * Sends the SDK's request in a form that the provider accepts, and limits the size of the response's events. The last
 * two parameters change when the provider's error asks for it.
 */
async function fetchCompletion(
  url: string,
  init?: RequestInit,
  tokens = WORKERS_AI_TOKENS_MAX,
  reasoning?: string,
): Promise<Response> {
  const request = JSON.parse(String(init?.body));
  // Other providers get no limit, because some reject this parameter or a value beyond their context.
  if (/@(cf|hf)\//.test(request.model)) request.max_tokens ??= tokens;
  for (const message of request.messages) {
    // Workers AI rejects the `null` that the SDK sends with a tool call.
    message.content ??= "";
    if (message.role === "assistant") message.reasoning_content = reasoning;
  }
  const response = await fetch(url, { ...init, body: JSON.stringify(request) });
  const body = response.body?.pipeThrough(new TextDecoderStream()).pipeThrough(repairEvents(response.ok));
  const repaired = new Response(body?.pipeThrough(new TextEncoderStream()), response);
  if (response.ok) return repaired;

  const text = await repaired.text().catch((error) => JSON.stringify({ error: error.message }));
  // DeepSeek demands the reasoning of earlier answers, which is not stored. Other providers reject that field.
  if (!reasoning && text.includes("reasoning_content")) return fetchCompletion(url, init, tokens, "(omitted)");
  // Workers AI rejects a request if the prompt and the limit together exceed the model's context.
  if (request.max_tokens === tokens && tokens > 1_024 && /context (length|window)/.test(text))
    return fetchCompletion(url, init, tokens / 2, reasoning);
  const apiKey = new Headers(init?.headers).get("authorization")?.replace("Bearer ", "");
  throw toError(url, response, apiKey ? text.replaceAll(apiKey, "[API key]") : text);
}

/** Quotes each event's tokens, and fails if an event is too long. A body that is not a stream counts as one event. */
function repairEvents(isStream: boolean) {
  let pending = "";
  return new TransformStream<string, string>({
    transform(text, output) {
      const events = isStream ? (pending + text).split(/\r?\n\r?\n/) : [pending + text];
      pending = events.pop() ?? "";
      if (pending.length > EVENT_LENGTH_MAX)
        throw new RangeError(`The model sent an event of more than ${EVENT_LENGTH_MAX} characters`);
      for (const event of events) output.enqueue(`${event.replace(UNQUOTED_TOKEN, '$1"$2"')}\n\n`);
    },
    flush: (output) => output.enqueue(pending),
  });
}

/** Replaces the SDK's error, which lacks the reason that Workers AI gives, and would retry a spent budget. */
function toError(url: string, { status: statusCode, statusText, headers }: Response, responseBody: string) {
  // The rest of the body is not logged, because it can quote the prompt.
  const reason = /"(?:message|error)": ?"((?:[^"\\]|\\.){1,500})/.exec(responseBody)?.[1] ?? statusText;
  return new APICallError({
    message: `The model's provider responded with ${statusCode}: ${reason}`,
    url,
    requestBodyValues: undefined,
    statusCode,
    responseBody,
    responseHeaders: Object.fromEntries(headers),
    isRetryable: isUnavailable({ statusCode, responseBody }) ? false : undefined,
  });
}

/** Returns whether every request will fail until the app's operator corrects a setting or raises the budget. */
export function isUnavailable(error: unknown): boolean {
  const { statusCode, responseBody = "" } = Object(error);
  if ([401, 402, 403, 404].includes(statusCode)) return true;
  return [400, 429].includes(statusCode) && ACCOUNT_PROBLEM.test(responseBody);
}

/**
 * Returns whether retrying the request may succeed, because the provider was overloaded or unreachable, or the
 * connection dropped.
 */
export function isTemporary(error: unknown): boolean {
  if (!APICallError.isInstance(error)) return !AISDKError.isInstance(error) || Object(error).isRetryable === true;
  return error.isRetryable || (error.statusCode === 200 && !(error.cause instanceof RangeError));
}

/** Returns whether the provider has permanently rejected the request, for example because of its content or length. */
export function isRejection(error: unknown): boolean {
  const { statusCode = 0, isRetryable } = Object(error);
  return statusCode >= 400 && statusCode < 500 && !isRetryable;
}

/**
 * Returns whether the error might mean that the model does not accept pictures. No API reports this up front, so we
 * find out by sending one. llama.cpp rejects pictures with status 500.
 */
export function mayBePictureRejection(error: unknown): boolean {
  return APICallError.isInstance(error) && (isRejection(error) || error.statusCode === 500);
}
