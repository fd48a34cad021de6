// Tests the Registry with connect-es, using keys and proofs from Node's crypto module.

import assert from "node:assert/strict";
import { createHash, createPublicKey, verify } from "node:crypto";
import { after, before, describe, test } from "node:test";
import { Code, connect, expectFailure } from "../support/clients.mjs";
import { Deployment, temporaryFolder } from "../support/deployment.mjs";
import { newKeyPair, canonical, registration } from "../support/registration.mjs";
import { until } from "../support/until.mjs";

const NAME_TAKEN = 1;
const KEY_ALREADY_REGISTERED = 2;
const IDEMPOTENCY_CONFLICT = 3;

function payloadOf(card) {
  return JSON.parse(Buffer.from(JSON.parse(Buffer.from(card).toString()).payload, "base64url").toString());
}

describe("the Registry", () => {
  let deployment;
  let client;
  const state = temporaryFolder();

  before(async () => {
    deployment = await Deployment.start({ state: state.path });
    client = connect(deployment.url).registry;
  });
  after(async () => {
    await deployment?.stop();
    state.remove();
  });

  test("register() returns an agent card signed by the Registry, and lookup() finds it by name or id", async () => {
    const signer = await client.getSigner({});
    const jwk = JSON.parse(Buffer.from(signer.publicJwk).toString());
    const thumbprint = createHash("sha256").update(canonical(jwk)).digest("base64url");
    assert.equal(signer.thumbprintUri, `urn:ietf:params:oauth:jwk-thumbprint:sha-256:${thumbprint}`);

    const alice = newKeyPair();
    const { result } = await client.register(registration(alice, "alice-of-cards"));
    assert.equal(result.case, "agentCard");
    const card = JSON.parse(Buffer.from(result.value).toString());
    const [{ protected: header, signature }] = card.signatures;
    const key = createPublicKey({ key: jwk, format: "jwk" });
    assert.ok(verify(null, Buffer.from(`${header}.${card.payload}`), key, Buffer.from(signature, "base64url")));
    const payload = payloadOf(result.value);
    assert.equal(payload.agentName, "alice-of-cards");
    assert.deepEqual(payload.publicKey, alice.jwk);

    const byName = await client.lookup({ by: { case: "agentName", value: "alice-of-cards" } });
    const byId = await client.lookup({ by: { case: "agentId", value: payload.agentId } });
    assert.deepEqual(byName.agentCard, result.value);
    assert.deepEqual(byId.agentCard, result.value);
  });

  test("register() is idempotent, and rejects a different request with the same operation id", async () => {
    const bob = newKeyPair();
    const request = registration(bob, "bob-of-operations");
    const first = await client.register(request);
    const again = await client.register(request);
    assert.deepEqual(again.result, first.result);
    const changed = await client.register(registration(bob, "bob-renamed", request.operationId));
    assert.deepEqual(changed.result, { case: "refusal", value: IDEMPOTENCY_CONFLICT });
  });

  test("register() rejects a taken name, even on retry, and a key that is already registered", async () => {
    const carol = newKeyPair();
    await client.register(registration(carol, "carol-first"));
    const thief = registration(newKeyPair(), "carol-first");
    assert.deepEqual((await client.register(thief)).result, { case: "refusal", value: NAME_TAKEN });
    assert.deepEqual((await client.register(thief)).result, { case: "refusal", value: NAME_TAKEN });
    const second = await client.register(registration(carol, "carol-second"));
    assert.deepEqual(second.result, { case: "refusal", value: KEY_ALREADY_REGISTERED });
  });

  test("exactly one of several concurrent registrations of the same name succeeds", async () => {
    const answers = await Promise.all(
      Array.from({ length: 8 }, () => client.register(registration(newKeyPair(), "raced-name"))),
    );
    assert.equal(answers.filter(({ result }) => result.case === "agentCard").length, 1);
  });

  test("register() rejects an invalid proof of key possession and stores nothing", async () => {
    const request = registration(newKeyPair(), "forged-name");
    request.proof = Buffer.alloc(64, 1);
    const error = await expectFailure(() => client.register(request));
    assert.ok([Code.Unauthenticated, Code.InvalidArgument, Code.PermissionDenied].includes(error.code));
    assert.equal((await client.lookup({ by: { case: "agentName", value: "forged-name" } })).agentCard, undefined);
  });

  test("a malformed name, key or operation id, or an empty lookup, fails with INVALID_ARGUMENT", async () => {
    const good = registration(newKeyPair(), "good-name");
    for (const change of [{ agentName: "No" }, { publicJwk: Buffer.from("{}") }, { operationId: "opn_x" }]) {
      assert.equal((await expectFailure(() => client.register({ ...good, ...change }))).code, Code.InvalidArgument);
    }
    assert.equal((await expectFailure(() => client.lookup({}))).code, Code.InvalidArgument);
  });

  test("list() returns agent cards sorted by their decoded agent ids", async () => {
    for (let number = 0; number < 3; number += 1) await client.register(registration(newKeyPair(), `listed-${number}`));
    const ids = [];
    let afterAgentId;
    for (;;) {
      const page = await client.list({ afterAgentId });
      ids.push(...page.agentCards.map((card) => payloadOf(card).agentId));
      if (!page.hasMore) break;
      afterAgentId = ids.at(-1);
    }
    const decoded = ids.map((id) => Buffer.from(id.slice(4), "base64url"));
    assert.ok(decoded.length >= 3);
    assert.deepEqual(decoded, [...decoded].sort(Buffer.compare));
  });

  test("agent cards and the Registry's signing key survive a runtime restart", async () => {
    const before = await client.getSigner({});
    const { result } = await client.register(registration(newKeyPair(), "survivor"));
    await deployment.killRuntime();
    // Retry, because the first call may reuse a connection to the killed runtime.
    const after = await until("an answer", () => client.lookup({ by: { case: "agentName", value: "survivor" } }));
    assert.deepEqual(after.agentCard, result.value);
    assert.deepEqual((await client.getSigner({})).publicJwk, before.publicJwk);
  });
});
