// Tests how a stream's WebSocket identifies its caller. Cloudflare's invocation logs store a handshake's URL and
// headers, and redact headers by name only, which misses `sec-websocket-protocol` (workerd, src/workerd/api/trace.c++).

import assert from "node:assert/strict";
import { test } from "node:test";
import { frame } from "../../../../tests/support/raw_http.mjs";
import { AgentProofSource } from "./agent_proof.ts";
import { Connection } from "./connection.ts";
import { splitHeadFrame } from "./frames.ts";

/** @import { TestContext } from "node:test" */

const PATH = "/a.B/Subscribe";
const HANDSHAKE = [`ws://127.0.0.1${PATH}`, ["conclave.calls", "grpc-web"]];
const PROMISE = { calls: "confirm-login" };
const UPDATE = Buffer.from("update");

const settle = () => new Promise(setImmediate);

/** Replaces `WebSocket` with a fake whose server side the test controls, and returns the list of its instances. */
function fakeSockets(/** @type {TestContext} */ t) {
  /** @type {FakeSocket[]} */
  const sockets = [];
  class FakeSocket extends EventTarget {
    /** @type {Uint8Array<ArrayBuffer>[]} */
    sent = [];
    protocol = "";

    constructor(/** @type {unknown[]} */ ...handshake) {
      super();
      this.handshake = handshake;
      sockets.push(this);
    }

    /** The headers in the first message, or `undefined` if it is not a head frame. */
    get head() {
      const [headers] = splitHeadFrame(this.sent[0]) ?? [];
      return headers && Object.fromEntries(headers);
    }

    open(protocol = "conclave.calls") {
      this.protocol = protocol;
      this.dispatchEvent(new Event("open"));
    }

    say(/** @type {string} */ payload, flag = 0) {
      const data = new Uint8Array(frame(Buffer.from(payload), flag)).buffer;
      this.dispatchEvent(new MessageEvent("message", { data }));
    }

    greet() {
      this.say("", 0x40);
    }

    reject(/** @type {number} */ status) {
      this.say(`grpc-status:${status}\r\n`, 0x80);
    }

    send(/** @type {Uint8Array<ArrayBuffer>} */ bytes) {
      this.sent.push(bytes);
    }

    close() {}
  }
  t.mock.timers.enable({ apis: ["setTimeout"] });
  t.mock.property(globalThis, "WebSocket", FakeSocket);
  return sockets;
}

/** Creates a connection. With `proof`, it belongs to a registered agent. */
function connect(/** @type {{ token?: string | (() => string), proof?: string }} */ { token, proof }) {
  const connection = new Connection("http://127.0.0.1", token);
  if (proof === undefined) return connection;
  return connection.forAgent(Object.assign(new AgentProofSource(async () => "deployment"), { sign: () => proof }));
}

/** Opens a stream and queues its first update. */
async function openStream(/** @type {Connection} */ connection) {
  const stream = connection.openDuplex(PATH);
  stream.send(UPDATE);
  await settle();
  return stream;
}

for (const [name, caller, head] of [
  ["a token", { token: "t" }, { authorization: "Bearer t" }],
  ["an agent's proof", { proof: "p" }, { "conclave-agent": "p" }],
  ["a token and a proof", { token: "t", proof: "p" }, { authorization: "Bearer t", "conclave-agent": "p" }],
]) {
  test(`a WebSocket sends ${name} only in its head frame, and its first update without waiting`, async (t) => {
    const sockets = fakeSockets(t);
    await openStream(connect(caller));
    const [socket] = sockets;
    socket.open();
    assert.deepEqual(socket.handshake, HANDSHAKE);
    assert.deepEqual(socket.head, { ...head, ...PROMISE });
    assert.deepEqual(
      socket.sent.slice(1).map((bytes) => Buffer.from(bytes)),
      [frame(UPDATE)],
    );
  });
}

test("an anonymous WebSocket offers no subprotocol and sends no head frame", async (t) => {
  const sockets = fakeSockets(t);
  const stream = await openStream(connect({}));
  const [socket] = sockets;
  socket.open("");
  socket.say("started");
  assert.deepEqual(socket.handshake[1], []);
  assert.deepEqual(
    socket.sent.map((bytes) => Buffer.from(bytes)),
    [frame(UPDATE)],
  );
  assert.ok("message" in (await stream.next()));
});

test("a rejected token is renewed once, and a second rejection is reported as the deployment's", async (t) => {
  const sockets = fakeSockets(t);
  let asked = 0;
  const connection = connect({ token: () => `token${(asked += 1)}` });
  const stream = await openStream(connection);
  for (const [index, token] of ["token1", "token2"].entries()) {
    const socket = sockets[index];
    socket.open();
    assert.deepEqual([socket.handshake, socket.head], [HANDSHAKE, { authorization: `Bearer ${token}`, ...PROMISE }]);
    assert.deepEqual(
      socket.sent.slice(1).map((bytes) => Buffer.from(bytes)),
      [frame(UPDATE)],
    );
    socket.reject(16);
    await settle();
  }
  const { end } = await stream.next();
  assert.deepEqual([end.code, end.isFromServer], ["unauthenticated", true]);
  assert.deepEqual([sockets.length, connection.canUseDuplex], [2, true]);
});

test("a stream falls back to HTTP if the deployment did not read its head frame", async (t) => {
  const sockets = fakeSockets(t);
  // Without the subprotocol, the deployment sees an anonymous caller, whom it either serves or rejects.
  for (const respond of [(socket) => socket.say("started"), (socket) => socket.reject(16)]) {
    const connection = connect({ token: "t" });
    const stream = await openStream(connection);
    sockets.at(-1).open("grpc-web");
    respond(sockets.at(-1));
    const { end } = await stream.next();
    assert.deepEqual([end?.isFromServer, connection.canUseDuplex], [false, false]);
  }
});

test("a disallowed origin is reported, although the deployment rejects it before the head frame", async (t) => {
  const sockets = fakeSockets(t);
  const stream = await openStream(connect({ token: "t" }));
  sockets[0].open("grpc-web");
  sockets[0].reject(7);
  const { end } = await stream.next();
  assert.deepEqual([end.code, end.isFromServer], ["permission-denied", true]);
});

test("only an agent's calls use the WebSocket", async (t) => {
  const sockets = fakeSockets(t);
  const { mock } = t.mock.method(globalThis, "fetch", () => new Promise(() => undefined));
  for (const caller of [{ token: "t" }, { proof: "p" }]) {
    const connection = connect(caller);
    await openStream(connection);
    sockets.at(-1).open();
    sockets.at(-1).greet();
    void connection.unary("/xmtp.backend.v1.PublishService/Publish", UPDATE);
    await settle();
  }
  const socketCalls = sockets.map(({ sent }) => sent.length - 2);
  assert.deepEqual([socketCalls, mock.callCount()], [[0, 1], 1]);
});
