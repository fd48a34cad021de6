// Tests `TopicFeed`, the endpoint's subscription, against a fake deployment: which failures end it, and how it handles
// a new Router instance.

import assert from "node:assert/strict";
import { test } from "node:test";
import { messageResponse } from "../support/fetch_interceptor.mjs";
import { groupId, groupTopic } from "../support/envelopes.mjs";
import { frame } from "../support/raw_http.mjs";
import { until } from "../support/until.mjs";
import { decode, encode } from "../support/wire.mjs";

const dist = new URL("../../target/client-package/dist/", import.meta.url);
const { Connection } = await import(new URL("backend/transport/connection.js", dist));
const { EnvelopeBacklog } = await import(new URL("owner/envelope_backlog.js", dist));
const { TopicFeed } = await import(new URL("owner/topic_feed.js", dist));

const topic = groupTopic(groupId());
const GRPC_WEB = { "content-type": "application/grpc-web+proto" };
const trailersOnly = (code) => () =>
  new Response(null, { headers: { ...GRPC_WEB, "grpc-status": code, "grpc-message": "the%20reason" } });
const httpStatus = (status) => () => new Response(null, { status });
const dropped = () => Promise.reject(new TypeError("connection reset"));

/**
 * Starts a feed that reads one topic after position 1 from a fake deployment. The first read requests are answered with
 * `failures`, and retry delays are skipped.
 */
function start(t, { failures = [], streams = true } = {}) {
  const world = { instance: "first", stored: [1n, 2n], events: [], taken: [] };
  const above = (queries) => ({
    envelopes: queries.flatMap(({ topic, cursor }) =>
      world.stored
        .filter((id) => id > (cursor?.sequenceId ?? 0n))
        .map((sequenceId) => ({ meta: { topic, cursor: { sequenceId } } })),
    ),
  });
  const answer = (method, body) => {
    if (method === "GetConfiguration")
      return messageResponse("xmtp.backend.v1.GetConfigurationResponse", { identifier: "test" });
    if (method === "GetInstance")
      return messageResponse("conclave.router.v1.GetInstanceResponse", { routerInstanceId: world.instance });
    if (failures.length > 0) return failures.shift()();
    const request = decode(`xmtp.backend.v1.${method}Request`, body.subarray(5));
    if (method === "Query") return messageResponse("xmtp.backend.v1.QueryResponse", above(request.queries));
    if (method === "QueryNewest")
      return messageResponse("xmtp.backend.v1.QueryNewestResponse", {
        results: above([{ topic }]).envelopes.slice(-1),
      });
    if (!streams) return httpStatus(504)();
    const frames = [
      { case: "started", value: { targets: [{ topic, throughSequenceId: world.stored.at(-1) }] } },
      { case: "messages", value: above(request.topics) },
    ];
    const bytes = Buffer.concat(
      frames.map((response) => frame(Buffer.from(encode("xmtp.backend.v1.SubscribeStaticResponse", { response })))),
    );
    return new Response(new ReadableStream({ start: (stream) => (world.stream = stream).enqueue(bytes) }), {
      headers: GRPC_WEB,
    });
  };
  const fetch = async (url, { body }) => {
    const response = await answer(url.split("/").at(-1), body);
    response.headers.set("conclave-router-instance", world.instance);
    return response;
  };
  const connection = new Connection("http://127.0.0.1:9", undefined, { fetch });
  connection.createRetryDelay = () => (delayMs, _signal, onStart) => (onStart?.(delayMs), new Promise(setImmediate));
  const feed = new TopicFeed(connection, (event) => world.events.push(event));
  t.after(() => feed.close());
  feed.watch(topic.topic, 1n, 1n);
  const eventsOf = (kind) => world.events.filter((event) => event.kind === kind);
  const takeAll = () => {
    for (let next = feed.take(); next !== undefined; next = feed.take())
      world.taken.push(`${next.instance} ${next.sequenceId}`);
    return world.taken;
  };
  const received = (count) => until(`${count} envelopes`, () => takeAll().length >= count && world.taken);
  return Object.assign(world, { feed, eventsOf, takeAll, received });
}

test("isReadToHead() is false until the topic's queued envelopes have been consumed", async (t) => {
  const { feed, eventsOf, received } = start(t);
  await until("an envelope", () => eventsOf("readable").length > 0);
  assert.equal(feed.isReadToHead(1n), false);
  await received(1);
  assert.equal(feed.isReadToHead(1n), true);
});

test("refreshHeads() fetches an envelope that a stalled stream has not delivered", async (t) => {
  const { feed, stored, received } = start(t);
  await received(1);
  stored.push(3n);
  feed.refreshHeads();
  assert.equal(feed.isReadToHead(1n), false);
  assert.deepEqual(await received(2), ["first 2", "first 3"]);
  assert.equal(feed.isReadToHead(1n), true);
});

// CONV-H15
test("a dropped connection, a 503 and a 429 are retried without reporting the endpoint offline", async (t) => {
  const world = start(t, { failures: [dropped, httpStatus(503), httpStatus(429)] });
  assert.deepEqual(await world.received(1), ["first 2"]);
  assert.deepEqual(world.eventsOf("offline"), []);
});

// CONV-H13
test("a feed keeps retrying after network errors, HTTP errors and transient gRPC statuses", async (t) => {
  for (const failure of [dropped, ...[401, 403, 404].map(httpStatus), ...[1, 2, 4, 8, 9, 13, 14].map(trailersOnly)]) {
    const world = start(t, { failures: Array(10).fill(failure) });
    assert.deepEqual(await world.received(1), ["first 2"]);
    assert.ok(world.eventsOf("offline").length >= 7);
  }
});

// CONV-H13, API-284
test("a permanent gRPC error in the response headers ends the feed with the server's reason", async (t) => {
  for (const code of [3, 7, 11, 12, 16]) {
    const world = start(t, { failures: [trailersOnly(code)] });
    const kind = code === 7 || code === 16 ? "credential-refused" : "refused";
    const { detail } = await until("the refusal", () => world.eventsOf(kind)[0]);
    assert.match(detail, /: the reason(\. |$)/);
    assert.deepEqual(world.takeAll(), []);
  }
});

test("a stream that ends because its token has expired is reopened from its last position", async (t) => {
  const world = start(t);
  await world.received(1);
  world.stored.push(3n);
  world.stream.enqueue(frame(Buffer.from("grpc-status:16\r\n"), 0x80));
  world.stream.close();
  assert.deepEqual(await world.received(2), ["first 2", "first 3"]);
});

/** Starts a feed whose topic has 5,000 envelopes on the server, and waits until the feed has queued as many as fit. */
async function flooded(t, options) {
  const world = start(t, options);
  world.stored = Array.from({ length: 5_000 }, (_, at) => BigInt(at + 2));
  await until("the flood", () => world.eventsOf("readable")[0]);
  return world;
}

for (const streams of [true, false]) {
  test(`a full queue pauses a ${streams ? "streamed" : "polled"} feed, and all envelopes still arrive in order`, async (t) => {
    const world = await flooded(t, { streams });
    assert.equal(world.takeAll().length, 4_096);
    assert.deepEqual(
      await world.received(5_000),
      world.stored.map((id) => `first ${id}`),
    );
  });
}

test("a topic paused by a full queue is reread from the start when the Router instance changes", async (t) => {
  const world = await flooded(t);
  Object.assign(world, { instance: "second", stored: [1n] });
  world.feed.watch(groupTopic(groupId()).topic, 0n, 2n);
  await until("the new instance", () => world.eventsOf("online").some(({ instance }) => instance === "second"));
  assert.deepEqual(await world.received(2), ["second 1", "second 1"]);
});

test("unwatch() drops the topic's queued envelopes", async (t) => {
  const world = await flooded(t);
  world.feed.unwatch(1n);
  assert.deepEqual(world.takeAll(), []);
});

test("EnvelopeBacklog serves topics round-robin and limits their total size", () => {
  const backlog = new EnvelopeBacklog();
  const payload = new Uint8Array(1024 * 1024);
  for (const reading of [1n, 1n, 1n, 2n, 3n, 2n]) backlog.push({ reading, payload });
  assert.deepEqual(
    Array.from({ length: 6 }, () => backlog.take().reading),
    [1n, 2n, 3n, 1n, 2n, 1n],
  );
  assert.ok(backlog.isEmpty);
  const hasRoom = Array.from({ length: 32 }, (_, at) => backlog.push({ reading: BigInt(at), payload }));
  assert.deepEqual([hasRoom.lastIndexOf(true), backlog.isFull], [14, true]);
});

test("a smaller EnvelopeBacklog has lower per-topic and total limits", () => {
  const backlog = new EnvelopeBacklog(4 * 1024 * 1024);
  const payload = new Uint8Array(512 * 1024);
  const push = (reading) => backlog.push({ reading, payload });
  assert.deepEqual([push(0n), push(0n)], [true, false]);
  const hasRoom = Array.from({ length: 14 }, (_, at) => push(BigInt(at + 1)));
  assert.deepEqual([hasRoom.lastIndexOf(true), backlog.isFull], [4, true]);
});

test("peek() returns a topic's next envelope after a position without removing it", () => {
  const backlog = new EnvelopeBacklog();
  const payload = new Uint8Array();
  for (const sequenceId of [2n, 4n, 5n, 9n]) backlog.push({ reading: 1n, sequenceId, payload });
  backlog.push({ reading: 2n, sequenceId: 10n, payload });
  assert.deepEqual(
    [0n, 2n, 3n, 4n, 5n, 9n].map((after) => backlog.peek(1n, after)?.sequenceId),
    [2n, 4n, 4n, 5n, 9n, undefined],
  );
  assert.equal(backlog.peek(3n, 0n), undefined);
  assert.equal(backlog.take().sequenceId, 2n);
});

const NOTICED_BY = {
  "a broken stream": (world) => world.stream.close(),
  "a publish": (world) => world.feed.sawInstance("second"),
  polling: () => undefined,
};
for (const [way, notice] of Object.entries(NOTICED_BY)) {
  test(`the feed rereads from the start when ${way} reveals a new Router instance`, async (t) => {
    const world = start(t, { streams: way !== "polling" });
    await world.received(1);
    notice(Object.assign(world, { instance: "second", stored: [1n, 3n] }));
    assert.deepEqual(await world.received(3), ["first 2", "second 1", "second 3"]);
  });
}

test("take() can skip one topic, whose envelopes stay in the backlog", () => {
  const backlog = new EnvelopeBacklog();
  for (const reading of [1n, 2n]) backlog.push({ reading, sequenceId: reading, payload: new Uint8Array() });
  const taken = [backlog.take(1n), backlog.take(1n), backlog.take()];
  assert.deepEqual(
    taken.map((envelope) => envelope?.reading),
    [2n, undefined, 1n],
  );
});
