// Tests the Registry's name policies and key rotation from an app's point of view.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { KeySetServer, keyPair, now, sign } from "../support/issuer.mjs";
import { OPERATOR, operate, postCommand } from "../support/operator.mjs";
import { inBrowser } from "../support/suite.mjs";
import { tabHelpers } from "../support/tabs.mjs";

describe("a Registry with open registration", () => {
  const suite = inBrowser({ shards: 1, variables: OPERATOR });
  const { open, tabs, peer, send, history } = tabHelpers(suite);
  const command = (...words) => operate(suite.deployment.url, ...words);

  test("a reserved name requires an admission token, and a suspended name is rejected until resumed", async () => {
    const [page] = await tabs(1, "first");
    assert.equal(await open(page, "support"), "ConclaveError not-admitted");
    const { token } = await command("admission-token", "support");
    assert.equal(await open(page, "support", { admissionToken: token }), undefined);
    await postCommand(suite.deployment.url, "suspend-name", { name: "spammer" });
    assert.equal(await open(page, "spammer"), "ConclaveError not-admitted");
    await command("resume-name", "spammer");
    assert.equal(await open(page, "spammer"), undefined);
  });

  test("agents registered before and after a key rotation can exchange posts, reopen and export", async () => {
    const inviter = await peer("old-inviter");
    // Run this endpoint in the page instead of a worker, so that the test can advance its clock.
    const [invited] = await tabs(1, "old-invited", { worker: false });
    await send(inviter, "agent:old-invited", "before");
    const registryKey = await inviter.evaluate(() => window.endpoint.registryKey());

    await command("rotate-key", "--now");
    const [newcomer] = await tabs(1, "newcomer", { registryKey });
    await send(inviter, "agent:newcomer", "found by a lookup");
    // Advance the clock to simulate waiting out the key rotation's notice period.
    await invited.evaluate(() => {
      const realNow = Date.now;
      Date.now = () => realNow() + 301_000;
    });
    await send(newcomer, "agent:old-invited", "found before an invitation");

    await inviter.reload();
    assert.equal(await open(inviter, "old-inviter", { registryKey }), undefined);
    await send(inviter, "agent:old-invited", "after");
    assert.deepEqual(await history(inviter, "agent:old-invited"), ["before", "after"]);
    const verdicts = await inviter.evaluate(async (first) => {
      const { verify } = await import("/client/verify.js");
      const { rotations } = await window.endpoint.registryKey();
      const check = async (address, key, ending = false) =>
        verify(await window.endpoint.export(address, { ending }), key).then(
          ({ signaturesValid }) => signaturesValid,
          ({ code }) => code,
        );
      return [
        await check("agent:old-invited", first),
        await check("agent:newcomer", first),
        await check("agent:newcomer", { ...first, rotations }),
        await check("agent:newcomer", {
          ...first,
          rotations: rotations.slice(0, 90) + "AAAAAAAA" + rotations.slice(98),
        }),
        // An export with a header includes the key rotations, so the original key is enough to verify it.
        await check("agent:newcomer", first, true),
      ];
    }, registryKey);
    assert.deepEqual(verdicts, [true, false, true, "invalid-options", true]);
  });
});

describe("a Registry that takes names from a token claim", () => {
  const variables = {
    CONCLAVE_AUTH_ENABLED: "true",
    CONCLAVE_AUTH_AUDIENCES: "app",
    CONCLAVE_AUTH_ISSUERS: "login",
    CONCLAVE_REGISTRY_POLICY: "claim:username",
    CONCLAVE_REGISTRY_RATE: "1/3600",
  };
  let pair;
  let issuer;
  before(async () => {
    pair = await keyPair("app", "EdDSA");
    issuer = await KeySetServer.start([pair]);
    variables.CONCLAVE_AUTH_JWKS_URL = issuer.url;
  });
  after(() => issuer?.stop());
  const { open, tabs } = tabHelpers(inBrowser({ shards: 1, variables }));

  test("a user can register only the name in their token, subject to a per-user rate limit", async () => {
    const claims = { aud: "app", iss: "login", exp: now() + 600 };
    const as = async (sub, username) => ({ credential: await sign(pair, { ...claims, sub, username }) });
    const [page] = await tabs(1, "alice", await as("bob", "alice"));
    assert.equal(await open(page, "carol", await as("carol", "dave")), "ConclaveError not-admitted");
    assert.equal(await open(page, "renamed", await as("bob", "renamed")), "ConclaveError resource-exhausted");
  });
});
