// Tests which tokens can identify a user, and what a user can find out about other users. Timing does not matter here,
// so no network latency is simulated.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { cardClaims, registerAgent } from "../support/agents.mjs";
import { Code, connect, expectFailure } from "../support/clients.mjs";
import { Deployment } from "../support/deployment.mjs";
import { loginToken, PROGRAM_KEY, WITH_USERS } from "../support/users.mjs";

const BY_EMAIL = { ...WITH_USERS, CONCLAVE_REGISTRY_POLICY: "user:email" };

let deployment;
before(async () => {
  deployment = await Deployment.start({ shards: 1, variables: BY_EMAIL });
});
after(() => deployment?.stop());

const bearer = (token) => ({ headers: { authorization: `Bearer ${token}` } });
const as = async (email, isVerified = true) => bearer(await loginToken(email, { email, email_verified: isVerified }));

test("a deployment with user logins fails to start without CONCLAVE_AUTH_AUDIENCES", async () => {
  const { CONCLAVE_AUTH_AUDIENCES: _, ...variables } = BY_EMAIL;
  const startAndStop = async () => (await Deployment.start({ shards: 1, variables })).stop();
  await assert.rejects(startAndStop, /CONCLAVE_AUTH_AUDIENCES/);
});

test("a user with an unverified email address cannot register a device", async () => {
  const unverified = await as("boss@example.org", false);
  const { code } = await expectFailure(() => registerAgent(deployment.url, "u-new", unverified));
  assert.equal(code, Code.PermissionDenied);
});

test("list() shows a user the program agents but not another user's device", async () => {
  await registerAgent(deployment.url, "u-new", await as("dana@example.org"));
  await registerAgent(deployment.url, "shop", bearer(PROGRAM_KEY));
  const { agentCards } = await connect(deployment.url).registry.list({}, await as("erik@example.org"));
  assert.deepEqual(
    agentCards.map((card) => cardClaims(JSON.parse(Buffer.from(card))).agentName),
    ["shop"],
  );
});
