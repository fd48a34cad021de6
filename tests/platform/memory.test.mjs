// Measures memory usage in the runtime with the default memory settings. In these tests, the Worker and all shards
// share one isolate.

import assert from "node:assert/strict";
import { once } from "node:events";
import { after, before, describe, test } from "node:test";
import { registerAgent } from "../support/agents.mjs";
import { ATTACKER, whileRateLimited } from "../support/attack_runner.mjs";
import * as exceedMemory from "../support/attacks/exceed_memory.mjs";
import { Code } from "../support/clients.mjs";
import { Deployment } from "../support/deployment.mjs";
import { emulatorUrl, inspectHeap, startEmulator } from "../support/emulator.mjs";
import * as envelopes from "../support/envelopes.mjs";
import { PUBLISH, QUERY, startRequest, encodeBody, call, randomVariant } from "../support/flood.mjs";
import { frame, request } from "../support/raw_http.mjs";
import { TRANSPORTS } from "../support/subscriber.mjs";
import { until } from "../support/until.mjs";

const MB = 1_000_000;

/** Disables the transfer rate limit, which would otherwise stop an attacker before the memory limit does. */
const ANY_RATE = { CONCLAVE_RATE_TRANSFER: "unlimited" };

async function start(t, options) {
  const deployment = await Deployment.start({ shards: 4, testBuild: true, ...options });
  t.after(() => deployment.stop());
  return deployment;
}

/** Returns the peak size of WebAssembly memory so far, in bytes. */
const wasmBytes = async (url) => Number((await request(url, "/fail/shard/memory", { method: "GET" })).body);

test("a caller with many large stalled calls is held to its memory quota while others are served", async (t) => {
  const { url } = await start(t, { variables: ANY_RATE });
  const group = envelopes.groupId();
  const large = envelopes.groupMessageOfSize(1_040_000, group);
  const publish = encodeBody("PublishRequest", { envelopes: Array.from({ length: 4 }, () => randomVariant(large)) });
  await whileRateLimited(exceedMemory.attack, url, "memory", async () => {
    assert.equal(await call({ url }, PUBLISH, publish), "ok");
    assert.equal(
      await call({ url }, QUERY, encodeBody("QueryRequest", { queries: [{ topic: envelopes.groupTopic(group) }] })),
      "ok",
    );
  });
  const used = await wasmBytes(url);
  t.diagnostic(`WebAssembly memory: ${used} bytes`);
  assert.ok(used < 48 * MB, `${used} bytes`);
  await until(
    "the attacker's memory to be freed",
    async () => (await call({ url, address: ATTACKER }, PUBLISH, publish)) === "ok",
  );
});

test("the isolate stays under 128 MB while four callers use as much memory as they can", async (t) => {
  const variables = {
    ...ANY_RATE,
    CONCLAVE_IDENTIFIER: "memory",
    CONCLAVE_SHARDS: "4",
    CONCLAVE_REQUEST_LOGGER: "false",
  };
  const emulator = startEmulator({ variables, testBuild: true, inspectorPort: 0 });
  t.after(() => emulator.dispose());
  const url = await emulatorUrl(emulator);
  const heap = await inspectHeap(emulator);
  const attack = (target) =>
    Promise.all([2, 3, 4, 5].map((host) => exceedMemory.attack({ ...target, address: `127.0.0.${host}` })));
  let javascript;
  await whileRateLimited(attack, url, "memory", async () => (javascript = await heap.bytes()));
  heap.close();
  const wasm = await wasmBytes(url);
  t.diagnostic(`JavaScript: ${javascript} bytes; WebAssembly: ${wasm} bytes`);
  assert.ok(javascript + wasm < 128 * MB);
});

describe("stalled requests", () => {
  const KEY = "k".repeat(32);
  const HALF = frame(Buffer.alloc(4 * MB)).subarray(0, 3.9 * MB);
  const large = envelopes.groupMessageOfSize(MB);
  const publishOf = (length) =>
    encodeBody("PublishRequest", { envelopes: Array.from({ length }, () => randomVariant(large)) });
  let deployment;
  before(async () => {
    const credentials = { CONCLAVE_AUTH_ENABLED: true, CONCLAVE_AUTH_API_KEY_app: KEY, CONCLAVE_AUTH_AGENTS: true };
    deployment = await Deployment.start({ shards: 1, direct: true, variables: { ...ANY_RATE, ...credentials } });
  });
  after(() => deployment?.stop());

  const from = (host, headers = { authorization: `Bearer ${KEY}` }) => ({
    url: deployment.url,
    headers: { ...headers, "cf-connecting-ip": `192.0.2.${host}` },
  });

  /**
   * Opens a stream for each caller and sends an incomplete frame on it. Returns a function that reports whether any of
   * the streams has been evicted for lack of memory.
   */
  async function stall(t, callers) {
    const streams = [];
    for (const { url, headers } of callers) {
      const stream = await TRANSPORTS["an open request body"].open(url, { headers });
      t.after(() => stream.leave());
      await stream.sendFrame(HALF);
      streams.push(stream);
    }
    return () => {
      // An evicted stream ends when it receives its next byte.
      for (const stream of streams) stream.sendFrame(Buffer.alloc(1));
      return streams.some(({ ended }) => ended?.status === Code.ResourceExhausted);
    };
  }

  /**
   * Publishes repeatedly until `isEvicted` returns true, because an early publish can overtake the stalled bytes.
   * Resolves with the distinct outcomes of the publishes.
   */
  async function publishUntil(what, caller, isEvicted) {
    const outcomes = new Set();
    await until(what, async () => {
      outcomes.add(await call(caller, PUBLISH, publishOf(4)));
      return isEvicted();
    });
    return [...outcomes];
  }

  test("a stalled request body is evicted so that the same caller's later publishes succeed", async (t) => {
    const upload = startRequest({ ...from(1), cut: t.signal }, PUBLISH, 4 * MB);
    const answered = once(upload, "response");
    await new Promise((resolve) => upload.write(HALF, resolve));
    const isEvicted = () => Promise.race([answered, false]);
    assert.deepEqual(await publishUntil("the upload to be evicted", from(1), isEvicted), ["ok"]);
    assert.equal(Number((await answered)[0].headers["grpc-status"]), Code.ResourceExhausted);
    const outcomes = await Promise.all([1, 2, 3].map(() => call(from(1), PUBLISH, publishOf(3))));
    assert.deepEqual(outcomes, ["ok", "ok", "ok"]);
  });

  test("a stream with a half-sent frame is evicted so that the same caller can publish", async (t) => {
    const hasEnded = await stall(t, [from(2), from(2)]);
    assert.deepEqual(await publishUntil("a stream to be evicted", from(2), hasEnded), ["ok"]);
  });

  test("stalled callers without a credential cannot use all memory, even from many addresses", async (t) => {
    const { headers } = await registerAgent(deployment.url, "guest", from(3));
    const guests = Array.from({ length: 7 }, (_, number) => from(10 + number, headers));
    await until("a guest to lose its stream", await stall(t, guests));
    assert.equal(await call(from(10), PUBLISH, publishOf(4)), "ok");
  });
});

test("each subscribed topic uses under 100 bytes across the session and the shard", async (t) => {
  const TOPICS = 5_000;
  const WARM_STREAMS = 4;
  const STREAMS = 32;
  const { url } = await start(t, { variables: { CONCLAVE_LIMITS_FACTOR: "10" } });
  const open = async (count) => {
    for (let number = 0; number < count; number += 1) {
      const stream = await TRANSPORTS["a WebSocket"].open(url);
      t.after(() => stream.leave());
      stream.update(
        1,
        Array.from({ length: TOPICS }, () => ({ topic: envelopes.groupTopic(envelopes.groupId()) })),
      );
      assert.deepEqual([(await stream.next()).case, (await stream.next()).case], ["started", "applied"]);
    }
    return wasmBytes(url);
  };
  // Warm up first, because the first streams also allocate the memory used to decode updates.
  const before = await open(WARM_STREAMS);
  const bytes = ((await open(STREAMS)) - before) / (STREAMS * TOPICS);
  t.diagnostic(`${bytes} bytes a topic`);
  assert.ok(bytes > 17 && bytes < 100, `${bytes} bytes a topic`);
});

test("each RPC has its own size limit, and a far larger body is rejected before it is sent", async (t) => {
  const { url } = await start(t, { direct: true });
  for (const [path, limit] of [
    ["/grpc.health.v1.Health/Check", 64],
    ["/xmtp.backend.v1.ConfigurationService/GetConfiguration", 1_024],
    ["/conclave.registry.v1.RegistryService/Lookup", 4_096],
    [PUBLISH, 4 << 20],
  ]) {
    assert.notEqual(await call({ url }, path, frame(Buffer.alloc(limit))), `status ${Code.OutOfRange}`, path);
    assert.equal(await call({ url }, path, frame(Buffer.alloc(limit + 1))), `status ${Code.OutOfRange}`, path);
    const unsent = startRequest({ url }, path, path === PUBLISH ? 50 * MB : MB);
    unsent.flushHeaders();
    const [response] = await once(unsent, "response");
    assert.equal(Number(response.headers["grpc-status"]), Code.OutOfRange, path);
    unsent.destroy();
  }
});
