// Tests the client's connection layer: interrupting retry delays, detecting idle streams, and deduplicating requests
// for a credential.

import assert from "node:assert/strict";
import { afterEach, beforeEach, describe, mock, test } from "node:test";
import { FetchInterceptor, messageResponse } from "../support/fetch_interceptor.mjs";
import { groupId, groupTopic } from "../support/envelopes.mjs";
import { frame } from "../support/raw_http.mjs";
import { until } from "../support/until.mjs";
import { decode, encode } from "../support/wire.mjs";

const dist = new URL("../../target/client-package/dist/", import.meta.url);
const { Connection } = await import(new URL("backend/transport/connection.js", dist));
const { Subscription } = await import(new URL("backend/subscription.js", dist));
const { SubscribedTopics } = await import(new URL("backend/subscribed_topics.js", dist));
const { topics } = await import(new URL("backend.js", dist));
const { CredentialSource } = await import(new URL("backend/transport/credential.js", dist));

const PATH = "/xmtp.backend.v1.SubscriptionService/Subscribe";
const LONG_MS = 3_600_000;

/** A fake WebSocket whose server side the test controls. */
class FakeSocket extends EventTarget {
  static OPEN = 1;
  static CONNECTING = 0;
  static all = [];
  readyState = FakeSocket.CONNECTING;
  sent = [];

  constructor(url, protocols) {
    super();
    Object.assign(this, { url, protocols });
    FakeSocket.all.push(this);
  }

  open() {
    this.readyState = FakeSocket.OPEN;
    this.dispatchEvent(new Event("open"));
  }

  say(payload, flag = 0) {
    this.sayRaw(new Uint8Array(frame(Buffer.from(payload), flag)).buffer);
  }

  sayRaw(data) {
    this.dispatchEvent(Object.assign(new Event("message"), { data }));
  }

  end(code) {
    this.readyState = 3;
    this.dispatchEvent(Object.assign(new Event("close"), { code }));
  }

  send(bytes) {
    this.sent.push(Buffer.from(bytes).toString("hex"));
  }

  close() {
    this.readyState = 3;
  }
}

const realSocket = globalThis.WebSocket;
const take = () => {
  FakeSocket.all = [];
  globalThis.WebSocket = FakeSocket;
};
afterEach(() => {
  globalThis.WebSocket = realSocket;
  mock.timers.reset();
});

/** Lets all pending microtasks run. */
const settle = () => new Promise((resolve) => setImmediate(resolve));

describe("Connection", () => {
  test("a retry delay ends early on reconnectNow(), on the browser's `online` event or on abort", async () => {
    const browser = new EventTarget();
    globalThis.addEventListener = browser.addEventListener.bind(browser);
    globalThis.removeEventListener = browser.removeEventListener.bind(browser);
    try {
      const connection = new Connection("http://127.0.0.1");
      const pauses = [connection.createRetryDelay()(LONG_MS), connection.createRetryDelay()(LONG_MS)];
      connection.reconnectNow();
      await Promise.all(pauses);
      const pause = connection.createRetryDelay()(LONG_MS);
      browser.dispatchEvent(new Event("online"));
      await pause;
      const abort = new AbortController();
      const ended = connection.createRetryDelay()(LONG_MS, abort.signal);
      abort.abort();
      await ended;
    } finally {
      delete globalThis.addEventListener;
      delete globalThis.removeEventListener;
    }
  });

  test("reconnectNow() during an attempt skips only that attempt's retry delay", async () => {
    mock.timers.enable({ apis: ["setTimeout"] });
    const connection = new Connection("http://127.0.0.1");
    const isOver = (pause) => Promise.race([pause(LONG_MS).then(() => true), settle().then(() => false)]);
    const interrupted = connection.createRetryDelay();
    connection.reconnectNow();
    assert.deepEqual([await isOver(interrupted), await isOver(connection.createRetryDelay())], [true, false]);
    const lengths = [];
    await interrupted(LONG_MS, undefined, (lengthMs) => lengths.push(lengthMs));
    assert.deepEqual(lengths, [0]);
  });

  test("retry backoff restarts from 100 ms after reconnectNow()", async () => {
    mock.timers.enable({ apis: ["setTimeout", "Date"] });
    const connection = new Connection("http://127.0.0.1");
    connection.reconnectNow();
    for (const expectedMs of [100, 100, 200, 400, 500]) {
      let isOver = false;
      void connection
        .createRetryDelay()(500)
        .then(() => (isOver = true));
      for (const [ms, expected] of [
        [expectedMs - 1, false],
        [1, true],
      ]) {
        mock.timers.tick(ms);
        await settle();
        assert.equal(isOver, expected, `a pause of ${expectedMs} ms`);
      }
    }
  });

  test("reconnectNow() pings an open stream and closes it if the ping is not answered", async () => {
    take();
    mock.timers.enable({ apis: ["setTimeout"] });
    const connection = new Connection("http://127.0.0.1");
    const stream = connection.openDuplex(PATH);
    await settle();
    const [socket] = FakeSocket.all;
    assert.equal(socket.url, `ws://127.0.0.1${PATH}`);
    socket.open();
    socket.say("started");
    assert.equal(Buffer.from((await stream.next()).message).toString(), "started");
    stream.setIdleTimeout(LONG_MS, Buffer.from("ping"));
    const answeredInTime = stream.next();
    connection.reconnectNow();
    connection.reconnectNow();
    assert.deepEqual(socket.sent, [frame(Buffer.from("ping")).toString("hex")], "one probe at a time");
    socket.say("pong");
    assert.equal(Buffer.from((await answeredInTime).message).toString(), "pong");
    stream.onProbeResponse();
    connection.reconnectNow();
    assert.equal(socket.sent.length, 2, "another probe after the answer");
    socket.say("was on its way");
    assert.equal(Buffer.from((await stream.next()).message).toString(), "was on its way");
    const next = stream.next();
    mock.timers.tick(LONG_MS / 2);
    const { end } = await next;
    assert.deepEqual([end.code, end.isFromServer], ["unavailable", false]);
  });

  test("a stream ends with `unavailable` when its idle timeout expires", async () => {
    take();
    mock.timers.enable({ apis: ["setTimeout"] });
    const stream = new Connection("http://127.0.0.1").openDuplex(PATH);
    await settle();
    FakeSocket.all[0].say("started");
    await stream.next();
    stream.setIdleTimeout(1_000);
    const next = stream.next();
    mock.timers.tick(999);
    FakeSocket.all[0].say("alive");
    assert.ok("message" in (await next));
    const last = stream.next();
    mock.timers.tick(1_000);
    assert.equal((await last).end.code, "unavailable");
  });

  test("a stream ends with `internal` if a WebSocket message is not exactly one frame", async () => {
    const two = Buffer.concat([frame(Buffer.from("a")), frame(Buffer.from("b"))]);
    for (const bad of [
      "text",
      new ArrayBuffer(0),
      new Uint8Array(two).buffer,
      new Uint8Array([0, 0, 0, 0, 9, 1]).buffer,
    ]) {
      take();
      const stream = new Connection("http://127.0.0.1").openDuplex(PATH);
      await settle();
      FakeSocket.all[0].sayRaw(bad);
      const { end } = await stream.next();
      assert.deepEqual([end.code, end.isFromServer], ["internal", false]);
    }
  });

  test("a WebSocket stream takes its status from the trailers, or else from the close code", async () => {
    const ends = [
      [(socket) => socket.say("grpc-status:7\r\n", 0x80), "permission-denied", true],
      [(socket) => socket.end(4008), "resource-exhausted", true],
      [(socket) => socket.end(1006), "unavailable", false],
      [(socket) => socket.end(1000), "unavailable", false],
    ];
    for (const [finish, code, isFromServer] of ends) {
      take();
      const stream = new Connection("http://127.0.0.1").openDuplex(PATH);
      await settle();
      FakeSocket.all[0].say("started");
      finish(FakeSocket.all[0]);
      assert.ok("message" in (await stream.next()), "what came before the end is read first");
      const { end } = await stream.next();
      assert.deepEqual([end.code, end.isFromServer], [code, isFromServer]);
    }
  });

  test("a close code that arrives before any frame is not treated as the server's status", async () => {
    take();
    const stream = new Connection("http://127.0.0.1").openDuplex(PATH);
    await settle();
    FakeSocket.all[0].end(4003);
    assert.equal((await stream.next()).end.isFromServer, false);
  });

  /** Creates a connection that has fallen back to HTTP streaming after a WebSocket failed. */
  const fallenBack = async (door) => {
    const connection = new Connection("http://127.0.0.1");
    const socket = connection.openDuplex(PATH);
    await settle();
    FakeSocket.all.at(-1).end(1006);
    assert.equal((await socket.next()).end.code, "unavailable");
    assert.equal(connection.canUseDuplex, false);
    door.inPlace = () => messageResponse("xmtp.backend.v1.Ping", { nonce: 1n });
    const body = connection.openServerStream("/x/Static", new Uint8Array());
    assert.deepEqual(
      Buffer.from((await body.next()).message),
      Buffer.from(encode("xmtp.backend.v1.Ping", { nonce: 1n })),
    );
    assert.equal(FakeSocket.all.length, 2, "another is tried, now that a body gets through");
    return { connection, body, trial: FakeSocket.all[1] };
  };

  test("the connection avoids WebSockets for a while if they fail but HTTP streaming works", async () => {
    take();
    const door = new FetchInterceptor();
    try {
      const { connection, body, trial } = await fallenBack(door);
      assert.equal(connection.canUseDuplex, false);
      trial.end(1006);
      assert.equal(connection.canUseDuplex, false);
      assert.equal((await body.next()).end.code, "ok", "what is read by a body goes on");
      mock.timers.enable({ apis: ["Date"], now: Date.now() + LONG_MS });
      assert.equal(connection.canUseDuplex, true, "which is forgotten after a while");
    } finally {
      door.close();
    }
  });

  test("the connection switches back from HTTP streaming once a trial WebSocket succeeds", async () => {
    take();
    const door = new FetchInterceptor();
    try {
      const { connection, body, trial } = await fallenBack(door);
      trial.say("started");
      assert.equal(connection.canUseDuplex, true);
      const { end } = await body.next();
      assert.deepEqual([end.code, end.isFromServer], ["unavailable", false], "what is read by a body is opened again");
    } finally {
      door.close();
    }
  });

  test("an exception from the WebSocket constructor is treated as a failed connection", async () => {
    globalThis.WebSocket = class {
      constructor() {
        throw new DOMException("the policy forbids it", "SecurityError");
      }
    };
    const connection = new Connection("http://127.0.0.1");
    const { end } = await connection.openDuplex(PATH).next();
    assert.deepEqual([end.code, end.cause.name, connection.canUseDuplex], ["unavailable", "SecurityError", false]);
  });

  test("the connection alternates between WebSockets and HTTP streaming while both fail", async () => {
    take();
    const door = new FetchInterceptor();
    try {
      const connection = new Connection("http://127.0.0.1");
      const socket = connection.openDuplex(PATH);
      await settle();
      FakeSocket.all.at(-1).end(1006);
      await socket.next();
      assert.equal(connection.canUseDuplex, false);
      door.inPlace = () => {
        throw new TypeError("offline");
      };
      assert.equal((await connection.openServerStream("/x/Static", new Uint8Array()).next()).end.code, "unavailable");
      assert.equal(connection.canUseDuplex, true);
    } finally {
      door.close();
    }
  });

  test("a stream whose reader falls too far behind delivers its buffered messages and then ends", async () => {
    take();
    const stream = new Connection("http://127.0.0.1").openDuplex(PATH);
    await settle();
    const large = "x".repeat(8 * 1024 * 1024);
    for (let at = 0; at < 6; at += 1) FakeSocket.all[0].say(large);
    let read = 0;
    let arrival = await stream.next();
    for (; "message" in arrival; arrival = await stream.next()) read += 1;
    assert.ok(read >= 4 && read < 6, `${read}`);
    assert.deepEqual([arrival.end.code, arrival.end.isFromServer], ["unavailable", false]);
  });
});

describe("fetching a credential", () => {
  test("concurrent callers share one token request, and a failed request is not cached", async () => {
    let asked = 0;
    const source = new CredentialSource(() => {
      asked += 1;
      if (asked === 2) throw new Error("the issuer is away");
      return `token ${asked}`;
    });
    assert.deepEqual(await Promise.all([source.token(), source.token()]), ["token 1", "token 1"]);
    await assert.rejects(source.token("token 1"), /unauthenticated/);
    assert.deepEqual(await Promise.all([source.token("token 1"), source.token("token 1")]), ["token 3", "token 3"]);
    assert.equal(await source.token("token 1"), "token 3", "somebody else has another already");
    assert.equal(asked, 3);
  });

  test("a call can be aborted while it is waiting for a token", async () => {
    const controller = new AbortController();
    const connection = new Connection("http://127.0.0.1:9", () => new Promise(() => undefined));
    const calling = connection.unary("/a", new Uint8Array(), { signal: controller.signal });
    const reason = new Error("no longer wanted");
    controller.abort(reason);
    await assert.rejects(calling, (thrown) => thrown === reason);
  });
});

describe("Subscription", () => {
  beforeEach(() => take());

  const LIMITS = {
    maxStreamTopics: 10,
    maxStaticTopics: 10,
    maxUpdateBurst: 10,
    maxUpdateAdds: 10,
    maxUpdateRemoves: 10,
  };
  const group = groupId();
  const topic = topics.groupMessages(group);
  const say = (socket, name, value) =>
    socket.say(encode("xmtp.backend.v1.SubscribeResponse", { response: { case: name, value } }));
  /** Opens the most recent fake socket, delivers the server's Started and Applied messages, and returns the socket. */
  const begun = async () => {
    await settle();
    const socket = FakeSocket.all.at(-1);
    socket.open();
    if (socket.protocols.length > 0) socket.say("", 0x40);
    say(socket, "started", { keepaliveIntervalMs: 30_000 });
    await new Promise((resolve) => setTimeout(resolve));
    say(socket, "applied", { id: 1n, targets: [] });
    await settle();
    return socket;
  };
  const publish = (socket, sequenceId, data) => {
    const payload = { case: "groupMessage", value: { data } };
    const meta = { cursor: { sequenceId }, topic: groupTopic(group) };
    say(socket, "messages", { envelopes: [{ meta, envelope: { payload } }] });
  };
  /**
   * Creates a connection that records its retry delays instead of waiting for them. Delay number `most` never resolves,
   * which stops the retries.
   */
  const hasty = (most, credential) => {
    const delays = [];
    const connection = new Connection("http://127.0.0.1:9", credential);
    connection.createRetryDelay = () => (delayMs, _signal, onStart) => {
      onStart?.(delayMs);
      return delays.push(delayMs) < most ? settle() : new Promise(() => undefined);
    };
    return { connection, delays };
  };

  test("a subscription closes its stream when its buffer is full, then resumes without gaps", async () => {
    const { connection } = hasty(2);
    const subscription = new Subscription(connection, LIMITS, [topic], []);
    const first = await begun();
    const large = new Uint8Array(4 * 1024 * 1024);
    let sent = 0n;
    for (; first.readyState === FakeSocket.OPEN && sent < 20n; await settle()) publish(first, (sent += 1n), large);
    assert.ok(sent < 20n, "the stream was given up: what it brought is neither kept nor dropped in silence");
    const read = [];
    const reading = (async () => {
      for await (const { meta } of subscription) read.push(meta.sequenceId);
    })();
    for (let turns = 0; FakeSocket.all.length === 1 && turns < 1_000; turns += 1) await settle();
    const second = await begun();
    const { adds } = decode("xmtp.backend.v1.SubscribeRequest", Buffer.from(second.sent[0], "hex").subarray(5)).request
      .value;
    const { sequenceId } = adds[0].cursor;
    publish(second, sequenceId + 1n, new Uint8Array(1));
    await settle();
    assert.deepEqual(
      read,
      Array.from({ length: Number(sequenceId) + 1 }, (_, at) => BigInt(at + 1)),
      "each once, in order",
    );
    await subscription.return();
    await reading;
  });

  test("backoff grows while streams end at once, and resets after one delivers data or stays open", async () => {
    mock.timers.enable({ apis: ["Date"], now: 1 });
    const { connection, delays } = hasty(100);
    const subscription = new Subscription(connection, LIMITS, [topic], []);
    let sequenceId = 0n;
    const round = async (between) => {
      const socket = await begun();
      between?.(socket);
      await settle();
      socket.say("grpc-status:0\r\n", 0x80);
      await settle();
      return delays.at(-1);
    };
    const shortest = (delayMs) => delayMs <= 120;
    assert.ok(shortest(await round()));
    for (let at = 0; at < 5; at += 1) await round();
    assert.ok(delays.at(-1) >= 2_560, `${delays}`);
    assert.ok(shortest(await round((socket) => publish(socket, (sequenceId += 1n), new Uint8Array(1)))), `${delays}`);
    await round();
    await round();
    assert.ok(!shortest(delays.at(-1)), `${delays}`);
    assert.ok(shortest(await round(() => mock.timers.tick(LONG_MS))), `${delays}`);
    Object.defineProperty(connection, "canUseDuplex", { value: true });
    for (let at = 0; at < 5; at += 1) {
      FakeSocket.all.at(-1).end(1006);
      await settle();
      await settle();
    }
    assert.ok(delays.at(-1) >= 1_280, `${delays}`);
    await round();
    assert.ok(delays.at(-1) <= 240, `that nothing was there before is forgotten: ${delays}`);
    await subscription.return();
  });

  test("a subscription survives a token issuer outage and reports each failure with its cause", async () => {
    const reason = new RangeError("the issuer is down");
    const errors = [];
    const { connection } = hasty(20, () => (errors.length < 10 ? Promise.reject(reason) : "token"));
    const subscription = new Subscription(connection, LIMITS, [topic], [], (error) => errors.push(error));
    await until("a WebSocket", () => FakeSocket.all.length > 0);
    publish(await begun(), 1n, new Uint8Array(1));
    assert.equal((await subscription.next()).value.meta.sequenceId, 1n);
    for (const error of errors) {
      assert.deepEqual(
        [error.name, error.code, error.retryable, error.cause],
        ["ConclaveError", "unauthenticated", true, reason],
      );
    }
    await subscription.return();
  });

  test("a subscription reports its actual retry delay, which is shorter after reconnectNow()", async (t) => {
    mock.timers.enable({ apis: ["setTimeout", "Date"] });
    let attempts = 0;
    const connection = new Connection("http://127.0.0.1:9", () => {
      attempts += 1;
      return Promise.reject(new Error("the issuer is down"));
    });
    const reported = [];
    const subscription = new Subscription(connection, LIMITS, [topic], [], (_, delayMs) => reported.push(delayMs));
    t.after(() => subscription.return());
    const attemptsWithin = async (ms) => {
      const before = attempts;
      mock.timers.tick(ms);
      await settle();
      return attempts - before;
    };
    await settle();
    while (reported.at(-1) < 4_000) assert.equal(await attemptsWithin(Math.ceil(reported.at(-1))), 1);
    connection.reconnectNow();
    await settle();
    for (const expectedMs of [100, 100, 200, 400]) {
      assert.equal(reported.at(-1), expectedMs);
      assert.deepEqual([await attemptsWithin(expectedMs - 1), await attemptsWithin(1)], [0, 1]);
    }
  });

  test("SubscribedTopics computes isCaughtUp without scanning every topic", () => {
    const interest = new SubscribedTopics();
    const names = Array.from({ length: 1_000 }, (_, at) => `00${String(at).padStart(32, "0")}`);
    for (const name of names) interest.add(name, 0n);
    interest.registerAll();
    interest.setCatchUpTargets(names.map((name) => ({ topic: name, through: 1n })));
    let looks = 0;
    const registrations = names.map((name) => {
      const registration = interest.advance(name, 1n);
      let { consumed } = registration;
      const get = () => ((looks += 1), consumed);
      return Object.defineProperty(registration, "consumed", {
        get,
        set: (value) => {
          consumed = value;
        },
      });
    });
    const answers = registrations.map((registration) => {
      interest.markConsumed(registration, 1n);
      return interest.isCaughtUp;
    });
    assert.ok(looks <= 2 * names.length, `${looks} looks at ${names.length} topics`);
    assert.deepEqual([answers.indexOf(true), interest.isCaughtUp], [999, true]);
    interest.add("00".padEnd(34, "f"), 0n);
    assert.equal(interest.isCaughtUp, false);
    interest.remove("00".padEnd(34, "f"));
    assert.equal(interest.isCaughtUp, true);
  });
});

describe("a subscription with more topics than SubscribeStatic allows", () => {
  beforeEach(() => take());
  afterEach(() => {
    globalThis.WebSocket = realSocket;
  });

  test("the subscription tries another WebSocket after one fails to connect", async () => {
    const first = "00".padEnd(34, "1");
    const second = "00".padEnd(34, "2");
    const connection = new Connection("http://127.0.0.1:9");
    const limits = { maxStreamTopics: 2, maxStaticTopics: 1, maxUpdateBurst: 2, maxQueryLimit: 1 };
    const subscription = new Subscription(connection, limits, [first, second], []);
    const reading = subscription.next();
    await new Promise(setImmediate);
    FakeSocket.all[0].end(1006);
    await until("a second WebSocket", () => FakeSocket.all.length === 2);
    await subscription.return();
    assert.deepEqual(await reading, { done: true, value: undefined });
  });
});
