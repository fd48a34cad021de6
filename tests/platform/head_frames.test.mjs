// Tests calls whose headers are sent in a head frame at the start of the payload, both in a POST that needs no CORS
// preflight and on a WebSocket.

import assert from "node:assert/strict";
import { once } from "node:events";
import { after, before, test } from "node:test";
import { registerAgent } from "../support/agents.mjs";
import { Deployment } from "../support/deployment.mjs";
import { groupId, groupMessage } from "../support/envelopes.mjs";
import { frame, grpcStatus, headFrame as head, parse, request } from "../support/raw_http.mjs";
import { until } from "../support/until.mjs";
import { decode, encode } from "../support/wire.mjs";

const PUBLISH = "/xmtp.backend.v1.PublishService/Publish";
const SUBSCRIBE = "/xmtp.backend.v1.SubscriptionService/Subscribe";
const KEY = "k".repeat(32);
const SLOW_KEY = "s".repeat(32);
const SIGNED_IN = { authorization: `Bearer ${KEY}` };

let deployment;
before(async () => {
  const variables = {
    CONCLAVE_AUTH_ENABLED: true,
    CONCLAVE_AUTH_API_KEY_app: KEY,
    CONCLAVE_AUTH_API_KEY_slow: SLOW_KEY,
    CONCLAVE_RATE_OVERRIDES: "api_key:slow request=1/3600",
    CONCLAVE_ALLOWED_ORIGINS: "https://app.example",
    CONCLAVE_REQUEST_LOGGER: true,
    CONCLAVE_MAX_SOCKET_CALLS: 3,
  };
  deployment = await Deployment.start({ shards: 1, variables });
});
after(() => deployment?.stop());

const publish = (text = "hi") =>
  frame(Buffer.from(encode("xmtp.backend.v1.PublishRequest", { envelopes: [groupMessage(groupId(), text)] })));
const post = (fields, { headers, body = publish() } = {}) =>
  request(deployment.url, PUBLISH, {
    headers: { "content-type": "text/plain; format=grpc-web", ...headers },
    body: Buffer.concat([head(fields), body]),
  });

/**
 * Opens a WebSocket and sends `messages`. Incoming messages that start with a head frame are collected in `answers`,
 * and the others in `frames`.
 */
async function openSocket(t, messages, headers = {}) {
  const socket = new WebSocket(deployment.url.replace("http", "ws") + SUBSCRIBE, {
    protocols: ["conclave.calls", "grpc-web"],
    headers,
  });
  t.after(() => socket.close());
  const answers = [];
  const frames = [];
  socket.binaryType = "arraybuffer";
  socket.onmessage = ({ data }) => {
    const bytes = Buffer.from(data);
    if (bytes[0] !== 0x40)
      return frames.push(
        ...parse(bytes).messages.map((message) => decode("xmtp.backend.v1.SubscribeResponse", message).response.case),
      );
    const end = 5 + bytes.readUInt32BE(1);
    const lines = bytes.toString("latin1", 5, end).matchAll(/^([^:\n]+):(.*)/gm);
    answers.push({
      headers: Object.fromEntries(Array.from(lines, (line) => line.slice(1))),
      body: bytes.subarray(end),
    });
  };
  let lastId = 0;
  let closeCode = undefined;
  socket.onclose = ({ code }) => (closeCode = code);
  await once(socket, "open");
  for (const message of messages) socket.send(message);
  const send = (fields, body = publish()) =>
    socket.send(Buffer.concat([head({ id: (lastId += 1), path: PUBLISH, ...fields }), body]));
  const call = (fields) => {
    send(fields);
    return until("the answer", () => answers.find((answer) => answer.headers.id === String(lastId)));
  };
  return {
    protocol: socket.protocol,
    extensions: socket.extensions,
    frames,
    send,
    call,
    greeting: () => until("the greeting", () => answers[0]),
    closed: () => until("the close", () => closeCode),
  };
}

const CARRIERS = {
  "in a POST": (_, fields) => post(fields),
  "on a WebSocket": async (t, fields) => (await openSocket(t, [head(SIGNED_IN)])).call(fields),
};
for (const [where, call] of Object.entries(CARRIERS)) {
  // AUTH-001
  test(`a call ${where} is logged, and its credential, proof, deadline and instance are checked`, async (t) => {
    const answer = await call(t, SIGNED_IN);
    assert.equal(decode("xmtp.backend.v1.PublishResponse", parse(answer.body).messages[0]).envelopeMetas.length, 1);
    await until("its log line", () => deployment.log.includes(answer.headers["x-request-id"]));
    assert.equal(grpcStatus(await call(t, {})), 16);
    for (const [name, value, status] of [
      ["conclave-agent", "forged", 16],
      ["grpc-timeout", "0m", 4],
      ["conclave-expected-router-instance", "other", 9],
    ]) {
      assert.equal(grpcStatus(await call(t, { ...SIGNED_IN, [name]: value })), status, name);
    }
  });
}

test("a WebSocket is not compressed even if the client offers compression", async (t) => {
  assert.equal((await openSocket(t, [head(SIGNED_IN)])).extensions, "");
});

test("POST and WebSocket calls share a rate limit, and exceeding it sends `stop` on the socket", async (t) => {
  const slow = { authorization: `Bearer ${SLOW_KEY}` };
  const socket = await openSocket(t, [head(SIGNED_IN)]);
  const answers = [await socket.call(slow), await socket.call(slow), await post(slow)];
  assert.deepEqual(
    answers.map((answer) => [grpcStatus(answer), answer.headers.calls]),
    [
      [0, undefined],
      [8, "stop"],
      [8, undefined],
    ],
  );
});

test("a head frame cannot set or override the origin, or override a proxy's credential", async (t) => {
  const allowed = { origin: "https://app.example" };
  const foreign = { origin: "https://other.example" };
  assert.equal(grpcStatus(await post({ ...SIGNED_IN, ...foreign, "cf-connecting-ip": "203.0.113.9" })), 0);
  assert.equal(grpcStatus(await post({ ...SIGNED_IN, ...allowed }, { headers: foreign })), 7);
  assert.equal(await (await openSocket(t, [head({ ...SIGNED_IN, ...allowed })], foreign)).closed(), 4007);
  assert.equal(grpcStatus(await post(SIGNED_IN, { headers: { authorization: "Bearer wrong" } })), 16);
});

// API-281
test("the usual size limit applies to a body that follows a head frame", async () => {
  assert.equal(grpcStatus(await post(SIGNED_IN, { body: publish("x".repeat(500_000)) })), 0);
  assert.equal(grpcStatus(await post(SIGNED_IN, { body: frame(Buffer.alloc(6 << 20)) })), 11);
});

test("a POST with Basic authentication, a cookie or an oversized head frame is rejected", async () => {
  assert.equal((await post(SIGNED_IN, { headers: { authorization: "Basic YTpi" } })).status, 401);
  assert.equal((await post({}, { headers: { ...SIGNED_IN, cookie: "login=yes" } })).status, 415);
  assert.equal((await post({ long: "x".repeat(20_000) }, { headers: SIGNED_IN })).status, 415);
});

test("the agent proof in a WebSocket's first frame grants access to the invitation topic", async (t) => {
  const agent = await registerAgent(deployment.url, "alice", { headers: SIGNED_IN });
  const value = { id: 1n, adds: [{ topic: { topic: agent.invitationTopic } }] };
  const update = frame(Buffer.from(encode("xmtp.backend.v1.SubscribeRequest", { request: { case: "update", value } })));
  const proven = await openSocket(t, [head({ ...SIGNED_IN, ...agent.headers }), update]);
  await until("the update", () => proven.frames.includes("applied"));
  assert.equal(
    (await proven.greeting()).headers["conclave-router-instance"],
    (await post(SIGNED_IN)).headers["conclave-router-instance"],
  );
  assert.equal(await (await openSocket(t, [head(SIGNED_IN), update])).closed(), 4007);
  assert.equal(await (await openSocket(t, [head(agent.headers), update])).closed(), 4016);
});

test("a WebSocket sends `stop` at its call limit and closes if the client keeps calling", async (t) => {
  const socket = await openSocket(t, [head(SIGNED_IN)]);
  const said = [];
  while (said.length < 3 + 8) said.push((await socket.call(SIGNED_IN)).headers.calls);
  assert.equal(said.indexOf("stop"), 2);
  socket.send(SIGNED_IN);
  assert.equal(await socket.closed(), 4013);
});

test("a WebSocket closes on an unsupported RPC, an oversized message or a missing head frame", async (t) => {
  for (const [fields, body] of [
    [{ path: "/xmtp.backend.v1.QueryService/Query" }],
    [{}, publish("x".repeat(128 << 10))],
  ]) {
    const socket = await openSocket(t, [head(SIGNED_IN)]);
    await socket.greeting();
    socket.send({ ...SIGNED_IN, ...fields }, body);
    assert.equal(await socket.closed(), 4013);
  }
  assert.equal(await (await openSocket(t, [publish()])).closed(), 4013);
  assert.equal(await (await openSocket(t, [Buffer.alloc(40_000)])).closed(), 1001);
});

test("the number of silent WebSockets is limited, and they do not block other callers", async (t) => {
  const silent = [];
  while (silent.length < 90) silent.push(await openSocket(t, []));
  assert.equal(await silent.at(-1).closed(), 4008);
  const prompt = await openSocket(t, [head(SIGNED_IN)]);
  assert.equal(prompt.protocol, "conclave.calls");
  assert.deepEqual([grpcStatus(await prompt.call(SIGNED_IN)), grpcStatus(await post(SIGNED_IN))], [0, 0]);
  const body = frame(Buffer.alloc(0));
  const headers = { "content-type": "application/grpc-web+proto" };
  assert.equal(grpcStatus(await request(deployment.url, "/grpc.health.v1.Health/Check", { headers, body })), 0);
});
