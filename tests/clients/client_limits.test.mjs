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

/** The proof of each call, and the answers to the next calls. Calls for the configuration are left out of both. */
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

/** Returns a function that makes a call as an endpoint does. Without a name, the endpoint is not registered yet. */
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
  test(`${method} waits as long as it is told, even when the page wakes up`, async () => {
    const backend = await Backend.connect({ url, fetch });
    // The usual answer is no stream, so a subscription would go on trying.
    answers = method === "subscribe" ? [waitOneMinute, waitOneMinute] : [waitOneMinute];
    const result = backend[method](TOPIC);
    // A subscription takes its usual pause first, and the fake clock starts no timer in the middle of a step.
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

test("a signal ends the wait", async () => {
  const backend = await Backend.connect({ url, fetch });
  const abort = new AbortController();
  answers = [waitOneMinute];
  const result = backend.newest(TOPIC, { signal: abort.signal });
  await pass(1);
  abort.abort(new Error("enough"));
  await assert.rejects(result, /enough/);
});

test("a backend's call fails after ten waits, a registration fails at once, and an endpoint's call keeps waiting", async () => {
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

test("the owner hears of a limit until the last call that waited for it has ended", async () => {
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

test("agents on one connection send their own proofs, dated by the deployment and renewed after five minutes", async () => {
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

test("a refused proof is replaced, and a second refusal is retryable", async () => {
  const alice = endpoint("alice");
  await alice();
  [answers, serverAheadSeconds] = [[proofRejected], 4_900];
  assert.ok((await alice()).message);
  assert.equal(proofs.at(-1), "alice here 4900");
  answers = [proofRejected, proofRejected];
  assert.equal((await alice()).kind, "retryable");
});
