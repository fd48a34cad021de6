// Tests how the package waits for rate limits and renews an agent's proof, with a fake deployment and a fake clock.

import assert from "node:assert/strict";
import { afterEach, beforeEach, mock, test } from "node:test";
import { messageResponse, errorResponse } from "../support/fetch_interceptor.mjs";
import { encode } from "../support/wire.mjs";

const dist = new URL("../../target/client-package/dist/", import.meta.url);
const { Backend } = await import(new URL("backend.js", dist));
const { CoreTransport } = await import(new URL("owner/wasm_core_transport.js", dist));
const { Connection } = await import(new URL("backend/transport/connection.js", dist));

const url = "http://127.0.0.1:9";
const TOPIC = "00".padEnd(34, "1");

function withDetail(code, name, value) {
  const status = encode("google.rpc.Status", {
    code,
    details: [{ typeUrl: `type.googleapis.com/google.rpc.${name}`, value }],
  });
  const response = errorResponse(code);
  response.headers.set("grpc-status-details-bin", Buffer.from(status).toString("base64"));
  return response;
}
const waitOneMinute = () => withDetail(8, "RetryInfo", Buffer.of(0x0a, 2, 0x08, 60));
const proofRejected = () => withDetail(16, "ErrorInfo", Buffer.from("\x0a\x13AGENT_PROOF_REFUSED"));
const served = () => messageResponse("xmtp.backend.v1.QueryNewestResponse", {});

/**
 * `proofs` records the agent proof sent with each call, and `answers` queues the responses to upcoming calls.
 * GetConfiguration calls bypass both.
 */
let proofs, answers;
let serverAheadSeconds;
async function fetch(path, { headers }) {
  let response = messageResponse("xmtp.backend.v1.GetConfigurationResponse", { identifier: "here" });
  if (!path.endsWith("/GetConfiguration")) {
    proofs.push(headers["conclave-agent"]);
    response = (answers.shift() ?? served)();
  }
  response.headers.set("conclave-now", Math.floor(Date.now() / 1000) + serverAheadSeconds);
  return response;
}

async function pass(milliseconds) {
  await new Promise(setImmediate);
  mock.timers.tick(milliseconds);
  await new Promise(setImmediate);
}

/**
 * Returns a function that makes a call through an endpoint's transport. Without `name`, it acts as an endpoint that has
 * not registered yet.
 */
function endpoint(name, connection = new Connection(url, undefined, { fetch })) {
  const transport = new CoreTransport(connection);
  if (name) transport.prove_with((identifier, seconds) => `${name} ${identifier} ${seconds}`);
  return () => transport.start_call("/a.B/C", new Uint8Array()).outcome;
}

beforeEach(() => {
  [proofs, answers, serverAheadSeconds] = [[], [], 5_000];
  mock.timers.enable({ apis: ["setTimeout", "Date"], now: 0 });
});
afterEach(() => mock.timers.reset());

for (const method of ["newest", "subscribe"]) {
  test(`${method}() waits out the server's retry delay, even after reconnect()`, async () => {
    const backend = await Backend.connect({ url, fetch });
    // Give `subscribe` a second rate-limit response, because the default response is not a stream and would make the
    // subscription keep retrying.
    answers = method === "subscribe" ? [waitOneMinute, waitOneMinute] : [waitOneMinute];
    const result = backend[method](TOPIC);
    // Advance the clock in two steps: a subscription first waits for its normal retry delay, and the fake clock does
    // not start new timers in the middle of a step.
    await pass(120);
    await pass(59_999 - 120);
    backend.reconnect();
    await pass(0);
    assert.equal(proofs.length, 1);
    await pass(1);
    await pass(120);
    assert.equal(proofs.length, 2);
    await (result.return?.() ?? result);
  });
}

test("aborting a call interrupts its wait for a rate limit", async () => {
  const backend = await Backend.connect({ url, fetch });
  const abort = new AbortController();
  answers = [waitOneMinute];
  const result = backend.newest(TOPIC, { signal: abort.signal });
  await pass(1);
  abort.abort(new Error("enough"));
  await assert.rejects(result, /enough/);
});

test("when rate-limited, Backend retries ten times, registration fails and an endpoint keeps trying", async () => {
  const backend = await Backend.connect({ url, fetch });
  const run = async (call) => {
    [proofs, answers] = [[], Array(20).fill(waitOneMinute)];
    const outcome = call().then(
      ({ kind }) => kind,
      ({ code }) => code,
    );
    for (let round = 0; round < 20; round += 1) await pass(70_000);
    return [await outcome, proofs.length];
  };
  assert.deepEqual(await run(() => backend.newest(TOPIC)), ["resource-exhausted", 11]);
  assert.deepEqual(await run(endpoint()), ["rate-limited", 1]);
  assert.deepEqual(await run(endpoint("alice")), [undefined, 21]);
});

test("a rate limit is reported as active until the last call waiting on it has finished", async () => {
  const events = [];
  const transport = new CoreTransport(new Connection(url, undefined, { fetch }), (event) => events.push(event));
  transport.prove_with(() => "proof");
  answers = [waitOneMinute, waitOneMinute];
  const [first] = [1, 2].map(() => transport.start_call("/a.B/C", new Uint8Array()));
  while (events.length < 2) await pass(0);
  first.cancel();
  await first.outcome;
  assert.deepEqual(events.at(-1), { kind: "limit", category: "unknown", retryAt: 60_000 });
  await pass(61_000);
  while (events.length < 4) await pass(0);
  assert.deepEqual(events.at(-1), { kind: "limit", category: "unknown", retryAt: null });
});

test("agents sharing a connection send their own proofs, renewed every five minutes in server time", async () => {
  const connection = new Connection(url, undefined, { fetch });
  const alice = endpoint("alice", connection);
  const bob = endpoint("bob", connection);
  await alice();
  await pass(299_000);
  await bob();
  await alice();
  await pass(1_000);
  await alice();
  await connection.unary("/a.B/C", new Uint8Array());
  assert.deepEqual(proofs, ["alice here 5000", "bob here 5299", "alice here 5000", "alice here 5300", undefined]);
});

test("a rejected agent proof is renewed once, and a second rejection is a retryable error", async () => {
  const alice = endpoint("alice");
  await alice();
  [answers, serverAheadSeconds] = [[proofRejected], 4_900];
  assert.ok((await alice()).message);
  assert.equal(proofs.at(-1), "alice here 4900");
  answers = [proofRejected, proofRejected];
  assert.equal((await alice()).kind, "retryable");
});
