// Tests which caller each rate limit is charged to, and the error that a rate-limited caller receives. tests/sim covers
// time-dependent behaviour.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { exportSPKI } from "jose";
import { registerAgent } from "../support/agents.mjs";
import { whileRateLimited } from "../support/attack_runner.mjs";
import * as forgedProofs from "../support/attacks/forged_proofs.mjs";
import * as ignoreDelay from "../support/attacks/ignore_delay.mjs";
import { Code, connect } from "../support/clients.mjs";
import { Deployment } from "../support/deployment.mjs";
import { emulatorUrl, startEmulator } from "../support/emulator.mjs";
import { groupId, groupMessage, groupMessageOfSize, groupTopic, welcome } from "../support/envelopes.mjs";
import { keyPair, now, sign } from "../support/issuer.mjs";
import { grpcStatus, request, statusDetails } from "../support/raw_http.mjs";
import { until } from "../support/until.mjs";

const OPERATOR = "o".repeat(32);
const daily = (count) => `${count}/86400`;
const bearer = (token) => ({ authorization: `Bearer ${token}` });

/**
 * Repeats `call` until the rate limit for `category` rejects it. Returns the number of calls that the limit allowed, or
 * `Infinity` if it allowed all 20 attempts.
 */
async function passes(category, call) {
  for (let count = 0; count < 20; count += 1) {
    const error = await call().then(
      () => undefined,
      (thrown) => thrown,
    );
    if (error?.code !== Code.ResourceExhausted) continue;
    assert.match(error.message, new RegExp(`the ${category} limit`));
    return count;
  }
  return Infinity;
}

describe("rate limits by address and agent", () => {
  let deployment, client;
  const from = (address, agent) => ({ headers: { "cf-connecting-ip": address, ...agent?.headers } });
  const requests = (address, agent) => passes("request", () => client.query.query({}, from(address, agent)));
  before(async () => {
    const rates = {
      REQUEST: 9,
      REQUEST_AGENT: 6,
      PUBLISH: 7,
      INVITATION: 2,
      CHECKPOINT: 2,
      IDENTITY_UPDATE: 3,
      CHAIN_VERIFY: 4,
      PUSH: 4,
      UPLOAD: 1,
      PROOF: 2,
      TIMESTAMP: 3,
    };
    const variables = {
      ...Object.fromEntries(Object.entries(rates).map(([name, count]) => [`CONCLAVE_RATE_${name}`, daily(count)])),
      CONCLAVE_RATE_TRANSFER: daily(100),
      CONCLAVE_RATE_OVERRIDES: "ip:192.0.2.99 request=unlimited",
      CONCLAVE_OPERATOR_TOKEN: OPERATOR,
      CONCLAVE_ALLOW_ANONYMOUS: true,
    };
    // Bypass the gateway so that the test can set the client's IP address.
    deployment = await Deployment.start({ shards: 1, direct: true, variables });
    client = connect(deployment.url);
  });
  after(() => deployment?.stop());

  // RATE-002, RATE-025
  test("each IPv4 address, IPv6 network and override has its own rate limit counter", async () => {
    const counts = [];
    for (const address of ["192.0.2.1", "::ffff:192.0.2.1", "2001:db8::1", "2001:db8::2", "192.0.2.99"])
      counts.push(await requests(address));
    assert.deepEqual(counts, [9, 0, 9, 0, Infinity]);
  });

  test("a caller that has exhausted its request limit with queries can still publish", async () => {
    await requests("192.0.2.5");
    await client.publish.publish({ envelopes: [groupMessage(groupId(), "served")] }, from("192.0.2.5"));
  });

  test("a call counts against both its agent and its address, and metrics count agent rejections", async () => {
    const alice = await registerAgent(deployment.url, "alice");
    const bob = await registerAgent(deployment.url, "bob");
    assert.deepEqual(
      [await requests("192.0.2.2", alice), await requests("192.0.2.2", bob), await requests("192.0.2.3", alice)],
      [6, 3, 0],
    );
    const { body } = await request(deployment.url, "/metrics", { method: "GET", headers: bearer(OPERATOR) });
    assert.match(String(body), /^xmtp_rate_limit_rejections_total\{category="request",auth_type="agent"\} 2$/m);
  });

  // RATE-014, RATE-040
  test("rate limits apply before parsing, but not to health, configuration or unknown paths", async () => {
    const caller = from("192.0.2.4");
    await requests("192.0.2.4");
    const broken = { headers: { ...caller.headers, "content-type": "application/grpc-web" }, body: Buffer.alloc(5) };
    assert.equal(grpcStatus(await request(deployment.url, "/no.Such/Path", broken)), Code.Unimplemented);
    const answer = await request(deployment.url, "/xmtp.backend.v1.QueryService/Query", { ...broken, body: "junk" });
    const { code, message, details } = statusDetails(answer);
    assert.equal(code, Code.ResourceExhausted);
    assert.deepEqual(
      details.map(({ typeUrl }) => typeUrl.split("/")[1]),
      ["google.rpc.ErrorInfo", "google.rpc.RetryInfo"],
    );
    const [, delayMs] = /^the request limit was reached; retry in (\d+) ms$/.exec(message);
    assert.equal(Number(answer.headers["retry-after"]), Math.ceil(delayMs / 1000));
    await client.health.check({}, caller);
    await client.configuration.getConfiguration({}, caller);
  });

  // RATE-010, RATE-011
  test("each rate limit category charges for requests whether they are new, duplicate or invalid", async () => {
    const carol = await registerAgent(deployment.url, "carol");
    const message = groupMessage(groupId(), "again");
    const update = (actions) => ({ payload: { case: "identityUpdate", value: { inboxId: "ab".repeat(32), actions } } });
    const byWallet = {
      kind: {
        case: "createInbox",
        value: { initialIdentifierSignature: { signature: { case: "erc6492", value: {} } } },
      },
    };
    const publish =
      (...envelopes) =>
      (caller) =>
        client.publish.publish({ envelopes }, caller);
    const group = groupId();
    const cases = [
      ["transfer", 2, publish(groupMessageOfSize(40_000, group))],
      ["transfer", 3, (caller) => client.query.query({ queries: [{ topic: groupTopic(group) }] }, caller)],
      ["transfer", 2, (caller) => client.query.queryNewest({ topics: Array(50).fill(groupTopic(groupId())) }, caller)],
      ["publish", 2, publish(message, message, message)],
      ["publish", 7, publish()],
      ["invitation", 2, publish(welcome(carol.invitationTopic.subarray(1), "join")), carol],
      ["identity_update", 3, publish(update([]), {})],
      ["chain_verify", 2, publish(update([byWallet, byWallet]))],
      [
        "chain_verify",
        2,
        (caller) => client.identity.verifySmartContractWalletSignatures({ signatures: [{}, {}] }, caller),
      ],
      ["push", 2, (caller) => client.notification.updateSubscriptions({ adds: [{}, {}] }, caller)],
      ["upload", 1, (caller) => client.attachment.createUpload({}, caller)],
      ["timestamp", 3, (caller) => client.registry.timestamp({ sha256: new Uint8Array(32) }, caller)],
      ["checkpoint", 2, (caller) => client.registry.checkpoint({ sha256: new Uint8Array(32) }, caller)],
      ["proof", 2, publish(), { headers: { "conclave-agent": "forged" } }],
    ];
    for (const [index, [category, expected, call, agent]] of cases.entries()) {
      assert.equal(await passes(category, () => call(from(`198.51.100.${index}`, agent))), expected, category);
    }
  });
});

// RATE-001
test("API keys and JWTs have separate rate limits; the operator and bad credentials are exempt", async (t) => {
  const key = "k".repeat(32);
  const pair = await keyPair("one", "ES256");
  const variables = {
    CONCLAVE_AUTH_ENABLED: true,
    CONCLAVE_AUTH_API_KEY_ann: key,
    CONCLAVE_AUTH_KEYS: JSON.stringify([{ kid: "one", alg: "ES256", public_key: await exportSPKI(pair.publicKey) }]),
    CONCLAVE_OPERATOR_TOKEN: OPERATOR,
    CONCLAVE_RATE_REQUEST: daily(2),
    CONCLAVE_RATE_REQUEST_JWT: daily(3),
  };
  const deployment = await Deployment.start({ shards: 1, variables });
  t.after(() => deployment.stop());
  const { query } = connect(deployment.url);
  const claims = [{ sub: "ann" }, { sub: "ann" }, { sub: "ann", iss: "other" }, {}];
  const tokens = await Promise.all(claims.map((more) => sign(pair, { exp: now() + 300, ...more })));
  const counts = [];
  for (const token of ["wrong", OPERATOR, key, ...tokens])
    counts.push(await passes("request", () => query.query({}, { headers: bearer(token) })));
  assert.deepEqual(counts, [Infinity, Infinity, 2, 3, 0, 3, 2]);
});

test("Cloudflare's rate limiting binding is used if the deployment has one", async (t) => {
  const bindings = { ConclaveRateLimiter: { type: "rate-limit", namespace: "1", simple: { limit: 2, period: 60 } } };
  const emulator = startEmulator({ variables: { CONCLAVE_IDENTIFIER: "bound" }, bindings });
  t.after(() => emulator.dispose());
  const { query } = connect(await emulatorUrl(emulator));
  const count = await passes("location", () => query.query({}));
  // The binding's rate limit window may reset during the test, so allow for two windows.
  assert.ok(count >= 2 && count <= 4, String(count));
});

test("if the rate limiting binding fails, the error is logged and the call is still served", async (t) => {
  const deployment = await Deployment.start({ shards: 1, variables: { ConclaveRateLimiter: "no limiter" } });
  t.after(() => deployment.stop());
  assert.equal(await passes("location", () => connect(deployment.url).query.query({})), Infinity);
  await until("the warning", () => /ConclaveRateLimiter failed: .*not a function/.test(deployment.log));
});

for (const [category, { title, attack }] of Object.entries({ publish: ignoreDelay, proof: forgedProofs })) {
  test(`default rate limits block a caller that tries to ${title}, but serve an honest agent`, async (t) => {
    const deployment = await Deployment.start({ shards: 1 });
    t.after(() => deployment.stop());
    await whileRateLimited(attack, deployment.url, category, async () => {
      const agent = await registerAgent(deployment.url, "honest");
      const envelopes = Array(1_000).fill(groupMessage(groupId(), "served"));
      for (let round = 0; round < 3; round += 1) await connect(deployment.url).publish.publish({ envelopes }, agent);
    });
  });
}
