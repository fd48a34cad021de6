// A fake OpenAI-compatible model server whose responses the test scripts step by step. The entry point is
// `ScriptedModel.next`.

import { once } from "node:events";
import http from "node:http";
import { json } from "node:stream/consumers";
import { until } from "./until.mjs";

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

  /** Streams `data` verbatim as a server-sent event, and ends the response. @param {string} data */
  endWithEvent(data) {
    this.#send({}).#response.end(`data: ${data}\n\n`);
  }

  /** Responds with an HTTP error, and tells the client that it may retry immediately. @param {number} status */
  fail(status) {
    const headers = { "content-type": "application/json", "retry-after-ms": "1" };
    this.#response.writeHead(status, headers).end(JSON.stringify({ error: { message: `scripted status ${status}` } }));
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
    this.waiting.push(new Call(request, response, await json(request)));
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
