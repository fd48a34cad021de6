// A client of the backend that is subscribed to one topic. Like `@conclave/client`, it sends an agent's proof with
// every call, and publishes on its WebSocket if the backend offers that. With a login, it does so only while a recent
// HTTP call has confirmed the login.

import { expectSuccess } from "../../support/counting/requests.mjs";
import { groupMessage, groupTopic } from "../../support/envelopes.mjs";
import { frame, headFrame } from "../../support/raw_http.mjs";
import { decode, encode } from "../../support/wire.mjs";
import { HttpClient, Socket } from "./connections.mjs";

const PUBLISH = "/xmtp.backend.v1.PublishService/Publish";
const QUERY = "/xmtp.backend.v1.QueryService/Query";
const SUBSCRIBE = "/xmtp.backend.v1.SubscriptionService/Subscribe";
const HEAD_FLAG = 0x40;
const FRAME_HEADER_BYTES = 5;
/** How long an HTTP call confirms the login of a WebSocket. */
const CONFIRMED_MS = 60_000;

const request = (type, fields) => frame(encode(`xmtp.backend.v1.${type}`, fields));
const streamResponse = (bytes) =>
  decode("xmtp.backend.v1.SubscribeResponse", bytes.subarray(FRAME_HEADER_BYTES)).response;

export class ConclaveClient {
  #prefix;
  #topic;
  #user;
  #socket;
  #http;
  /** The `conclave-login` header with which an HTTP response confirms the socket's login, if that is required. */
  #loginHeader;
  /** The time until which publishes use the socket. */
  #socketUntil = -Infinity;
  #lastCallId = 0;
  #lastDelivery;

  /** Opens a WebSocket, and resolves once it is subscribed to `topic`. */
  static async connect({ port, prefix }, topic, user) {
    const client = new ConclaveClient();
    client.#prefix = prefix;
    client.#topic = topic;
    client.#user = user;
    client.#http = new HttpClient(port);
    const options = { protocols: ["conclave.calls"], headers: user.headers };
    client.#socket = await Socket.open(port, prefix + SUBSCRIBE, (bytes) => bytes[0] === HEAD_FLAG, options);
    await client.#subscribe();
    return client;
  }

  async #subscribe() {
    const { group, cursor } = this.#topic;
    const value = { id: 1n, adds: [{ topic: groupTopic(group), cursor: { sequenceId: cursor } }] };
    this.#socket.send(headFrame({ ...this.#user.proof, calls: "confirm-login" }));
    this.#socket.send(request("SubscribeRequest", { request: { case: "update", value } }));
    const greeting = String(await this.#socket.responses.next());
    if (!greeting.includes("calls:stop")) {
      const login = /conclave-login:(\S+)/.exec(greeting)?.[1];
      if (login === undefined) this.#socketUntil = Infinity;
      else this.#loginHeader = `conclave-login: ${login.toLowerCase()}`;
    }
    for (const expected of ["started", "applied"]) {
      const found = streamResponse(await this.#socket.stream.next()).case;
      if (found !== expected) throw new Error(`the stream sent \`${found}\` instead of \`${expected}\``);
    }
  }

  async publish(text) {
    const body = request("PublishRequest", { envelopes: [groupMessage(this.#topic.group, text)] });
    if (performance.now() < this.#socketUntil) await this.#callOnSocket(PUBLISH, body);
    else await this.#callOverHttp(PUBLISH, body);
  }

  async nextDelivery() {
    this.#lastDelivery = await this.#socket.stream.next();
    return this.#lastDelivery;
  }

  async readPage(limit) {
    const queries = [{ topic: groupTopic(this.#topic.group), cursor: { sequenceId: 0n } }];
    const { body } = await this.#callOverHttp(QUERY, request("QueryRequest", { queries, limit }));
    return Buffer.concat(body);
  }

  /** Disconnects, and advances the topic's cursor so that its next subscriber has nothing to catch up on. */
  close() {
    this.#socket.close();
    this.#http.close();
    if (this.#lastDelivery)
      this.#topic.cursor = streamResponse(this.#lastDelivery).value.envelopes.at(-1).meta.cursor.sequenceId;
  }

  async #callOnSocket(path, body) {
    this.#lastCallId += 1;
    this.#socket.send(Buffer.concat([headFrame({ id: this.#lastCallId, path, ...this.#user.proof }), body]));
    const response = await this.#socket.responses.next();
    if (!response.includes("grpc-status:0\r\n")) throw new Error(`the backend answered ${response}`);
  }

  async #callOverHttp(path, body) {
    const headers = { "content-type": "application/grpc-web+proto", ...this.#user.headers, ...this.#user.proof };
    const sentAt = performance.now();
    const response = await this.#http.post(this.#prefix + path, headers, body);
    expectSuccess(response);
    if (this.#loginHeader && response.head.includes(this.#loginHeader)) this.#socketUntil = sentAt + CONFIRMED_MS;
    return response;
  }
}
