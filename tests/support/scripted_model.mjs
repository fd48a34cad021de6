// An OpenAI-compatible model server whose answers the test writes, one step at a time. Start at `ScriptedModel.next`.

import { once } from "node:events";
import http from "node:http";
import { json } from "node:stream/consumers";
import { until } from "./until.mjs";

/** One request for an answer. It stays open until the test ends it, or the client does. */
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

  /** The prompt after the instructions. Each message is `ROLE: TEXT`, with `[TYPE]` for a part that is not text. */
  get prompt() {
    const textOf = (/** @type {any} */ part) => part.text ?? `[${part.type}]`;
    return this.body.messages.slice(1).map((/** @type {any} */ { role, content, tool_calls: calls }) => {
      const text = Array.isArray(content) ? content.map(textOf).join(" ") : content;
      return `${role}: ${calls?.[0].function.arguments ?? text}`;
    });
  }

  /** Streams a piece of text. @param {string} content */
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

  /** Completes the answer. */
  end(content = "", reason = "stop") {
    this.#send({ content }, reason).#response.end("data: [DONE]\n\n");
  }

  /** Streams an event as it is given, and ends the response. @param {string} data */
  endWithEvent(data) {
    this.#send({}).#response.end(`data: ${data}\n\n`);
  }

  /** Answers with an error, which the client may retry at once. @param {number} status */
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

  /** Resolves with the variables that make the assistant template use this model. */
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
