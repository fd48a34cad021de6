// A fake OpenAI-compatible model server whose responses the test scripts step by step. The entry point is
// `ScriptedModel.next`. It imitates real providers according to these sources:
//
// [schema]   https://github.com/cloudflare/cloudflare-docs, workers-ai-models/llama-3.3-70b-instruct-fp8-fast.json
// [numbers]  https://github.com/cloudflare/ai/issues/651
// [errors]   https://developers.cloudflare.com/workers-ai/platform/errors/
// [envelope] https://github.com/anomalyco/opencode/issues/30381 (the format, and code 5006)
// [key]      https://github.com/cloudflare/workers-sdk/pull/4522 (code 10000)
// [context]  https://github.com/anomalyco/models.dev/pull/4422
// [quota]    https://help.openai.com/en/articles/6614457-troubleshooting-api-usage-and-spend-limits
// [thinking] https://api-docs.deepseek.com/guides/thinking_mode

import { once } from "node:events";
import http from "node:http";
import { pipeline, Readable } from "node:stream";
import { json } from "node:stream/consumers";
import { until } from "./until.mjs";

/** See [envelope]. @param {number} code @param {string} message */
const cloudflareError = (code, message) => ({ success: false, result: {}, errors: [{ code, message }] });

/** The statuses and bodies of providers' errors. See [errors], [key], [context], [quota] and [thinking]. */
export const ERRORS = {
  wrongKey: [401, cloudflareError(10000, "Authentication error")],
  noSuchModel: [400, cloudflareError(5007, "No such model @cf/typo or task")],
  noNeurons: [429, cloudflareError(3036, "You have used up your daily free allocation of 10,000 neurons.")],
  noCapacity: [429, cloudflareError(3040, "No more data centers to forward the request to")],
  noContext: [400, { error: { message: "Requested token count exceeds the model's maximum context length" } }],
  noQuota: [429, { error: { message: "You exceeded your current quota", type: "insufficient_quota" } }],
  noCredit: [429, { error: { message: "No prepaid credits remain", code: "credit_balance_exhausted" } }],
  noReasoning: [400, { error: { message: "The reasoning_content in the thinking mode must be passed back" } }],
};

/** A single chat completion request. It stays open until the test ends the response or the client disconnects. */
class Call {
  #response;
  #toolCalls = 0;
  isOpen = true;

  /** @param {http.IncomingMessage} request @param {http.ServerResponse} response @param {any} body */
  constructor(request, response, body) {
    this.#response = response.once("close", () => (this.isOpen = false));
    this.headers = request.headers;
    this.body = body;
  }

  /**
   * The prompt's messages after the instructions, each formatted as `ROLE: TEXT`. Non-text parts appear as `[TYPE]`.
   */
  get prompt() {
    const textOf = (/** @type {any} */ part) => part.text ?? `[${part.type}]`;
    return this.body.messages.slice(1).map((/** @type {any} */ { role, content, tool_calls: calls }) => {
      const text = Array.isArray(content) ? content.map(textOf).join(" ") : content;
      return `${role}: ${calls?.[0].function.arguments ?? text}`;
    });
  }

  /** Streams a chunk of text. @param {string} content */
  write(content) {
    return this.#send({ content });
  }

  /** Streams a tool call. @param {string} name @param {unknown} input */
  callTool(name, input) {
    const index = this.#toolCalls++;
    return this.#send({
      tool_calls: [{ index, id: `call${index}`, function: { name, arguments: JSON.stringify(input) } }],
    });
  }

  /** Streams a final chunk with the finish reason `reason`, and ends the response. */
  end(content = "", reason = "stop") {
    this.#send({ content }, reason).#response.end("data: [DONE]\n\n");
  }

  /**
   * Streams an answer as Workers AI does, which sends digits as JSON numbers [numbers] and stops after 256 tokens by
   * default [schema].
   * @param {string[]} tokens
   */
  endLikeWorkersAi(tokens) {
    const sent = tokens.slice(0, this.body.max_tokens ?? 256);
    for (const token of sent) this.#send({ content: /^\d$/.test(token) ? Number(token) : token });
    this.end("", sent.length < tokens.length ? "length" : "stop");
  }

  /**
   * Responds with `start`, and then repeats `text` until the client disconnects.
   * @param {number} status @param {string} start @param {string} text
   */
  flood(status, start, text) {
    function* chunks() {
      for (yield start; ; ) yield text.repeat(4_096);
    }
    const response = this.#response.writeHead(status, { "content-type": "text/event-stream" });
    pipeline(Readable.from(chunks()), response, () => undefined);
  }

  /** Streams `data` verbatim as a server-sent event, and ends the response. @param {string} data */
  endWithEvent(data) {
    this.#send({}).#response.end(`data: ${data}\n\n`);
  }

  /**
   * Responds with an HTTP error, and tells the client that it may retry immediately.
   * @param {number} status @param {object} body
   */
  fail(status, body = { error: { message: `scripted status ${status}` } }) {
    const headers = { "content-type": "application/json", "retry-after-ms": "1" };
    this.#response.writeHead(status, headers).end(JSON.stringify(body));
  }

  /** @param {object} delta @param {string} [reason] */
  #send(delta, reason) {
    if (!this.#response.headersSent) this.#response.writeHead(200, { "content-type": "text/event-stream" });
    this.#response.write(`data: ${JSON.stringify({ choices: [{ delta, finish_reason: reason }] })}\n\n`);
    return this;
  }
}

export class ScriptedModel {
  /** The calls that `next` has not returned yet. @type {Call[]} */
  waiting = [];
  #server = http.createServer(async (request, response) => {
    const call = new Call(request, response, await json(request));
    // Workers AI requires every message to have content [schema].
    if (call.body.messages.every((/** @type {any} */ { content }) => content != null)) this.waiting.push(call);
    else call.fail(400, cloudflareError(5006, "A message's content must be a string"));
  });

  /** Starts the server, and resolves to the environment variables that make the assistant template use it. */
  async start() {
    await once(this.#server.listen(0, "127.0.0.1"), "listening");
    const { port } = /** @type {import("node:net").AddressInfo} */ (this.#server.address());
    return { MODEL_URL: `http://127.0.0.1:${port}/v1`, MODEL_NAME: "scripted", MODEL_API_KEY: "the-key" };
  }

  /** Waits for an open call whose last message contains `text`. @param {string} text @returns {Promise<Call>} */
  async next(text) {
    const matches = (/** @type {Call} */ call) => call.isOpen && call.prompt.at(-1).includes(text);
    const call = await until(`a prompt that ends with "${text}"`, () => this.waiting.find(matches));
    this.waiting = this.waiting.filter((other) => other !== call);
    return call;
  }

  stop() {
    this.#server.close().closeAllConnections();
  }
}
