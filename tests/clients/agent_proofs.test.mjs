// Tests agent proofs and access control on invitation topics, using third-party clients.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { registerAgent } from "../support/agents.mjs";
import { Code, connect, expectFailure } from "../support/clients.mjs";
import { Deployment } from "../support/deployment.mjs";
import { groupId, groupMessage, groupTopic, welcome } from "../support/envelopes.mjs";
import { now } from "../support/issuer.mjs";
import { TRANSPORTS } from "../support/subscriber.mjs";

const OK = 0;
const codeOf = (call) =>
  call.then(
    () => OK,
    (error) => error.code,
  );

describe("calls authenticated with an agent proof", () => {
  let deployment, client, alice, bob, topic;
  before(async () => {
    deployment = await Deployment.start({ shards: 2 });
    client = connect(deployment.url);
    alice = await registerAgent(deployment.url, "alice");
    bob = await registerAgent(deployment.url, "bob");
    topic = { topic: alice.invitationTopic };
  });
  after(() => deployment?.stop());

  test("publishing an invitation requires an agent proof, and stores nothing without one", async () => {
    const group = groupId();
    const envelopes = [groupMessage(group, "first post"), welcome(alice.invitationTopic.subarray(1), "join us")];
    const stored = async () =>
      (await client.query.query({ queries: [{ topic }, { topic: groupTopic(group) }] }, alice)).envelopes.length;
    assert.equal(await codeOf(client.publish.publish({ envelopes })), Code.PermissionDenied);
    assert.equal(await stored(), 0);
    await client.publish.publish({ envelopes }, bob);
    assert.equal(await stored(), 2);
  });

  const reads = {
    Query: (topics, headers) => codeOf(client.query.query({ queries: topics }, { headers })),
    QueryNewest: (topics, headers) =>
      codeOf(client.query.queryNewest({ topics: topics.map((one) => one.topic) }, { headers })),
    SubscribeStatic: (topics, headers) => {
      const abort = new AbortController();
      const stream = client.subscription.subscribeStatic({ topics }, { headers, signal: abort.signal });
      return codeOf(stream[Symbol.asyncIterator]().next()).finally(() => abort.abort());
    },
  };
  for (const [name, transport] of Object.entries(TRANSPORTS)) {
    reads[`Subscribe on ${name}`] = async (topics, headers) => {
      const protocols = headers && [`conclave.agent.${headers["conclave-agent"]}`, "grpc-web"];
      const stream = await transport.open(deployment.url, { headers, protocols });
      await stream.next();
      stream.update(1, topics);
      const code = (await stream.next())?.case === "applied" ? OK : stream.ended.status;
      stream.leave();
      return code;
    };
  }
  for (const [name, read] of Object.entries(reads)) {
    test(`only the owner of an invitation topic can read it with ${name}`, async () => {
      const topics = [{ topic: groupTopic(groupId()) }, { topic }];
      const codes = await Promise.all([undefined, bob.headers, alice.headers].map((headers) => read(topics, headers)));
      assert.deepEqual(codes, [Code.PermissionDenied, Code.PermissionDenied, OK]);
    });
  }

  test("an invalid agent proof is rejected with the reason and the server's time", async () => {
    for (const [proof, reason] of [
      ["x".repeat(5_000), /malformed/],
      [await alice.proof({ sub: "more" }), /malformed/],
      [await alice.proof({ aud: "elsewhere" }), /another deployment/],
      [await alice.proof({ iat: now() - 700 }), /at this time/],
      [await alice.proof({ iat: now() + 700 }), /at this time/],
      [await alice.proof({ exp: now() + 3_600 }), /at this time/],
      [await alice.proof({ card: { ...bob.card, payload: alice.card.payload } }), /not from this Registry/],
      [await alice.proof({}, bob.privateKey), /invalid signature/],
    ]) {
      const sentAt = now();
      const error = await expectFailure(() => client.query.query({}, { headers: { "conclave-agent": proof } }));
      assert.equal(error.code, Code.Unauthenticated);
      assert.match(error.message, reason);
      const serverTime = Number(error.metadata.get("conclave-now"));
      assert.ok(sentAt - 1 <= serverTime && serverTime <= now());
    }
  });
});

for (const isEnough of [false, true]) {
  test(`with CONCLAVE_AUTH_AGENTS=${isEnough} a proof ${isEnough ? "replaces" : "does not replace"} the credential`, async (t) => {
    const key = "k".repeat(32);
    const variables = { CONCLAVE_AUTH_ENABLED: true, CONCLAVE_AUTH_API_KEY_app: key, CONCLAVE_AUTH_AGENTS: isEnough };
    const deployment = await Deployment.start({ shards: 1, variables });
    t.after(() => deployment.stop());
    const { query, registry } = connect(deployment.url);
    const credential = { authorization: `Bearer ${key}` };
    const alice = await registerAgent(deployment.url, "alice", { headers: credential });
    const read = (headers) =>
      codeOf(query.query({ queries: [{ topic: { topic: alice.invitationTopic } }] }, { headers }));
    const withoutCredential = isEnough ? OK : Code.Unauthenticated;
    assert.equal(await read(alice.headers), withoutCredential);
    assert.equal(await codeOf(registerAgent(deployment.url, "bob")), withoutCredential);
    assert.equal(await read({ ...credential, ...alice.headers }), OK);
    assert.equal(await read(credential), Code.PermissionDenied);
    for (const headers of [{}, { "conclave-agent": "forged" }, { ...alice.headers, authorization: "Bearer wrong" }]) {
      assert.equal(await codeOf(registry.list({}, { headers })), Code.Unauthenticated);
    }
  });
}
