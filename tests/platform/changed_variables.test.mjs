// Tests a deploy that changes only variables or secrets, after which Cloudflare may keep using the same isolate.

import assert from "node:assert/strict";
import { once } from "node:events";
import { after, before, describe, test } from "node:test";
import { withLocalAgentWebhooks } from "../../apps/cli/worker/local_agent_webhooks.js";
import { Code, connect, expectFailure } from "../support/clients.mjs";
import { SCRIPT, emulatorUrl, startEmulator } from "../support/emulator.mjs";
import * as envelopes from "../support/envelopes.mjs";
import { KeySetServer, keyPair, now, sign } from "../support/issuer.mjs";
import { frame, headFrame } from "../support/raw_http.mjs";
import { until } from "../support/until.mjs";
import { encode } from "../support/wire.mjs";

const secret = (name) => name.padEnd(40, "-");
const bearer = (token) => ({ headers: { authorization: `Bearer ${token}` } });
const as = (name) => bearer(secret(name));
const apiKeys = (...names) => ({
  CONCLAVE_AUTH_ENABLED: "true",
  ...Object.fromEntries(names.map((name) => [`CONCLAVE_AUTH_API_KEY_${name}`, secret(name)])),
});

describe("an isolate that outlives its variables", () => {
  let runtime;
  let url;
  let client;

  before(async () => {
    const main = new URL("./redeployed_worker.js", import.meta.url);
    const variables = { CONCLAVE_IDENTIFIER: "redeployed", CONCLAVE_REQUEST_LOGGER: "false" };
    runtime = startEmulator({ main, variables });
    url = await emulatorUrl(runtime);
    client = connect(url);
  });
  after(() => runtime?.dispose());

  const deploy = (variables) => fetch(`${url}/variables`, { method: "PUT", body: JSON.stringify(variables) });
  const query = (options, group = envelopes.groupId()) =>
    client.query.query({ queries: [{ topic: envelopes.groupTopic(group) }] }, options);
  const publish = (options, group, text) =>
    client.publish.publish({ envelopes: [envelopes.groupMessage(group, text)] }, options);
  const codeOf = async (call) => (await expectFailure(call)).code;

  test("only the current operator token works, also when an earlier one is put back", async () => {
    const status = async (name) => (await fetch(`${url}/operator/status`, { method: "POST", ...as(name) })).status;
    for (const current of ["old", "new", "old"]) {
      await deploy({ CONCLAVE_OPERATOR_TOKEN: secret(current) });
      for (const name of ["old", "new"]) assert.equal(await status(name), name === current ? 200 : 401, name);
    }
  });

  test("a deleted API key is rejected", async () => {
    await deploy(apiKeys("kept", "leaked"));
    await query(as("leaked"));
    await deploy(apiKeys("kept"));
    assert.equal(await codeOf(() => query(as("leaked"))), Code.Unauthenticated);
    await query(as("kept"));
  });

  test("an invalid variable stops the service only until it is fixed", async () => {
    await deploy({ CONCLAVE_SHARDS: "many" });
    assert.equal(await codeOf(() => query()), Code.Unavailable);
    await deploy({});
    await query();
  });

  test("a key set is fetched again when its URL changes, but not when another variable does", async (t) => {
    const issuers = [];
    for (let count = 0; count < 2; count += 1) {
      const pair = await keyPair("same-id", "ES256");
      const server = await KeySetServer.start([pair]);
      t.after(() => server.stop());
      const caller = bearer(await sign(pair, { sub: "ann", exp: now() + 600 }));
      issuers.push({ server, caller, variables: { ...apiKeys(), CONCLAVE_AUTH_JWKS_URL: server.url } });
    }
    const [first, second] = issuers;
    await deploy(first.variables);
    await query(first.caller);
    await deploy({ ...first.variables, ...apiKeys("added") });
    await query(first.caller);
    assert.equal(first.server.requests, 1);
    await deploy(second.variables);
    assert.equal(await codeOf(() => query(first.caller)), Code.Unauthenticated);
    await query(second.caller);
  });

  test("a spent rate limit survives a change of secrets, and a new rate takes effect", async () => {
    const limited = { CONCLAVE_RATE_REQUEST: "1/3600" };
    await deploy({ ...limited, ...apiKeys("busy") });
    await query(as("busy"));
    await deploy({ ...limited, ...apiKeys("busy", "added") });
    assert.equal(await codeOf(() => query(as("busy"))), Code.ResourceExhausted);
    await deploy(apiKeys("busy", "added"));
    await query(as("busy"));
  });

  test("an object that restarts in the same isolate uses the new variables", async () => {
    await deploy({});
    const before = await client.router.getInstance({});
    await deploy({ CONCLAVE_RESTORED: "once" });
    await runtime.unsafeEvictDurableObject(SCRIPT, "ConclaveShard", { name: "shard-0", webSockets: "close" });
    assert.notEqual((await client.router.getInstance({})).routerInstanceId, before.routerInstanceId);
  });

  test("a stream survives an unrelated change, but receives nothing after its key is deleted", async () => {
    const group = envelopes.groupId();
    await deploy(apiKeys("kept", "leaked"));
    const topics = [{ topic: envelopes.groupTopic(group) }];
    const stream = client.subscription.subscribeStatic({ topics }, as("leaked"))[Symbol.asyncIterator]();
    assert.equal((await stream.next()).value.response.case, "started");
    await deploy({ ...apiKeys("kept", "leaked"), CONCLAVE_MAX_CALL_DURATION_MS: "20000" });
    await publish(as("kept"), group, "public");
    assert.deepEqual((await stream.next()).value.response.value.envelopes.map(envelopes.textOf), ["public"]);
    await deploy(apiKeys("kept"));
    await publish(as("kept"), group, "private");
    assert.equal(await codeOf(() => stream.next()), Code.Unavailable);
  });

  test("an open WebSocket cannot publish with a deleted key", async (t) => {
    const group = envelopes.groupId();
    await deploy(apiKeys("kept", "leaked"));
    const address = `${url.replace("http", "ws")}/xmtp.backend.v1.SubscriptionService/Subscribe`;
    const socket = new WebSocket(address, ["conclave.calls"]);
    t.after(() => socket.close());
    socket.binaryType = "arraybuffer";
    const received = [];
    socket.onmessage = ({ data }) => received.push(Buffer.from(data).toString("latin1"));
    await once(socket, "open");
    const { headers } = as("leaked");
    socket.send(headFrame(headers));
    await until("the stream to start", () => received.length >= 2);
    const publishOnSocket = async (id) => {
      const request = encode("xmtp.backend.v1.PublishRequest", { envelopes: [envelopes.groupMessage(group, id)] });
      const head = headFrame({ ...headers, id, path: "/xmtp.backend.v1.PublishService/Publish" });
      socket.send(Buffer.concat([head, frame(Buffer.from(request))]));
      return until("the response", () => received.find((message) => message.includes(`id:${id}\r\n`)));
    };
    await publishOnSocket("1");
    await deploy(apiKeys("kept"));
    await query(as("kept"));
    assert.match(await publishOnSocket("2"), new RegExp(`grpc-status:${Code.Unavailable}\r\n`));
    assert.deepEqual((await query(as("kept"), group)).envelopes.map(envelopes.textOf), ["1"]);
  });
});

test("an app's Worker passes on the current values of an `env` that it has seen before", () => {
  const env = { CONCLAVE_OPERATOR_TOKEN: "old" };
  withLocalAgentWebhooks(env);
  env.CONCLAVE_OPERATOR_TOKEN = "new";
  assert.equal(withLocalAgentWebhooks(env).CONCLAVE_OPERATOR_TOKEN, "new");
});
