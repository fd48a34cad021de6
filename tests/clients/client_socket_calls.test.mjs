// Tests when an endpoint's calls use its WebSocket, and when they move to HTTP, with a fake socket and a fake clock.

import assert from "node:assert/strict";
import { test } from "node:test";
import { messageResponse } from "../support/fetch_interceptor.mjs";
import { frame } from "../support/raw_http.mjs";

const dist = new URL("../../target/client-package/dist/", import.meta.url);
const { AgentProofSource } = await import(new URL("backend/transport/agent_proof.js", dist));
const { Connection } = await import(new URL("backend/transport/connection.js", dist));
const { REOPEN } = await import(new URL("backend/transport/stream.js", dist));

const settle = () => new Promise(setImmediate);
const SUCCESS = [frame(Buffer.from("socket")), frame(Buffer.from("grpc-status:0\r\n"), 0x80)];

/**
 * Creates a connection whose fake WebSocket is open and has received the server's greeting. The returned `publish`
 * resolves with the transport that carried the response: "socket" or "http".
 */
async function start(t, greeting = "") {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const browser = { login: "ann" };
  t.mock.method(globalThis, "fetch", async () => {
    const response = messageResponse("xmtp.backend.v1.PublishResponse", {});
    response.headers.set("conclave-login", browser.login);
    return response;
  });
  const socket = Object.assign(new EventTarget(), { protocol: "conclave.calls", send() {}, close() {} });
  globalThis.WebSocket = function WebSocket() {
    return socket;
  };
  const emit = (type, more) => socket.dispatchEvent(Object.assign(new Event(type), more));
  const say = (lines, ...body) =>
    emit("message", { data: new Uint8Array(Buffer.concat([frame(Buffer.from(lines), 0x40), ...body])).buffer });
  const proofs = Object.assign(new AgentProofSource(async () => "deployment"), { sign: () => "proof" });
  const connection = new Connection("http://127.0.0.1:9").forAgent(proofs);
  const stream = connection.openDuplex("/a.B/C");
  await settle();
  emit("open");
  say(greeting);
  const publish = async (bytes = 1, options = {}) =>
    String(
      Buffer.from(
        (await connection.unary("/xmtp.backend.v1.PublishService/Publish", new Uint8Array(bytes), options)).message,
      ),
    ) || "http";
  return { browser, connection, stream, emit, say, publish, tick: (ms) => t.mock.timers.tick(ms) };
}

test("out-of-order responses are matched to their calls, and a rejected call is not retried", async (t) => {
  const { say, publish } = await start(t);
  const calls = [publish(), publish().catch(({ status, routerInstance }) => `${status.code} ${routerInstance}`)];
  await settle();
  say("id:2\r\ngrpc-status:9\r\nconclave-router-instance:new");
  say("id:1", ...SUCCESS);
  assert.deepEqual(await Promise.all(calls), ["socket", "failed-precondition new"]);
});

const FAULTS = {
  closes: ({ emit }) => emit("close", { code: 1006 }),
  "stays silent": ({ tick }) => tick(5_000),
  "answers UNAVAILABLE": ({ say }) => say("id:1\r\ngrpc-status:14\r\ncalls:stop"),
};
for (const [fault, cause] of Object.entries(FAULTS)) {
  test(`in-flight and later calls fall back to HTTP when the socket ${fault}`, async (t) => {
    const world = await start(t);
    const running = world.publish();
    await settle();
    cause(world);
    assert.deepEqual([await running, await world.publish()], ["http", "http"]);
  });
}

/** Like `start`, for a socket that was opened as the user "ann", whom an HTTP call has since confirmed. */
async function startWithLogin(t) {
  let nowMs = 0;
  t.mock.method(performance, "now", () => (nowMs += 1));
  const world = await start(t, "conclave-login:ann");
  assert.equal(await world.publish(), "http");
  return world;
}

const DOUBTS = {
  "a sign-out": ({ connection }) => connection.doubtLogin(),
  "a check of the connection, as when a tab becomes visible": ({ connection }) => connection.reconnectNow(),
  async "a response for another user"({ browser, connection }) {
    browser.login = "ben";
    await connection.unary("/xmtp.backend.v1.QueryService/Query", new Uint8Array());
    browser.login = "ann";
  },
};
for (const [name, cause] of Object.entries(DOUBTS)) {
  test(`a socket with a login needs another HTTP call after ${name}`, async (t) => {
    const world = await startWithLogin(t);
    await cause(world);
    assert.equal(await world.publish(), "http");
    const next = world.publish();
    await settle();
    world.say("id:1", ...SUCCESS);
    assert.equal(await next, "socket");
  });
}

test("a call is repeated over HTTP if the socket's login is rejected, but not on a socket without one", async (t) => {
  for (const [status, code] of [
    [16, "unauthenticated"],
    [7, "permission-denied"],
  ]) {
    for (const [open, expected] of [
      [startWithLogin, "http"],
      [start, code],
    ]) {
      const { say, publish } = await open(t);
      const running = publish().catch((failure) => failure.status.code);
      await settle();
      say(`id:1\r\ngrpc-status:${status}\r\ncalls:stop`);
      assert.equal(await running, expected);
      t.mock.reset();
    }
  }
});

test("a large call uses HTTP, as does a ninth concurrent call even if the first eight were cancelled", async (t) => {
  const { publish } = await start(t);
  const abort = new AbortController();
  assert.equal(await publish(128 << 10), "http");
  const cancelled = Array.from({ length: 8 }, () => assert.rejects(publish(1, abort)));
  await settle();
  abort.abort();
  await Promise.all(cancelled);
  assert.equal(await publish(), "http");
});

test("a socket that stops accepting calls is replaced when idle, unless it never accepted any", async (t) => {
  for (const greeting of ["", "calls:stop"]) {
    const { stream, say, publish, tick } = await start(t, greeting);
    let end;
    void stream.next().then((arrival) => (end = arrival.end));
    if (greeting === "") say("id:1\r\ncalls:stop");
    for (const pauseMs of [9_000, 9_000, 10_000]) {
      assert.deepEqual([await publish(), end], ["http", undefined]);
      tick(pauseMs);
    }
    await settle();
    assert.equal(end, greeting === "" ? REOPEN : undefined);
    t.mock.reset();
  }
});
