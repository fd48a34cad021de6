// Tests that attacks on storage, shard time and the chain node are rate limited while a legitimate client is still
// served.

import assert from "node:assert/strict";
import { test } from "node:test";
import { whileRateLimited } from "../support/attack_runner.mjs";
import * as chainCode from "../support/attacks/chain_code.mjs";
import * as fillStorage from "../support/attacks/fill_storage.mjs";
import * as widePublishes from "../support/attacks/wide_publishes.mjs";
import { connect } from "../support/clients.mjs";
import { Deployment } from "../support/deployment.mjs";
import * as envelopes from "../support/envelopes.mjs";
import { CHAIN_ID, Evm, Proxy, bytes } from "../support/evm.mjs";
import { until } from "../support/until.mjs";

const MIB = 1 << 20;

/** Waits for a server to start and returns it. The server is stopped when the test ends. */
async function during(t, starting) {
  const server = await starting;
  t.after(() => server.stop());
  return server;
}

const publishCommits = (url, count) =>
  connect(url).publish.publish({
    envelopes: Array.from({ length: count }, () => envelopes.commit(envelopes.groupId(), "c")),
  });

test("an attacker can store only one day's budget of commits, and a restart does not reset it", async (t) => {
  const deployment = await during(t, Deployment.start({ shards: 1, variables: fillStorage.variables }));
  const attack = () =>
    whileRateLimited(fillStorage.attack, deployment.url, "permanent_storage", () => publishCommits(deployment.url, 1));
  const { bytes: stored } = await attack();
  assert.ok(stored > 15 * MIB && stored < 18 * MIB, `${stored} bytes`);
  await deployment.killRuntime();
  await until("the new runtime", () => publishCommits(deployment.url, 1));
  assert.equal((await attack()).admitted, 0);
});

test("repeated publishes to 1,000 topics are rate limited without blocking another caller", async (t) => {
  const { url } = await during(t, Deployment.start({ shards: 4 }));
  const { admitted } = await whileRateLimited(widePublishes.attack, url, "wide_publish", () =>
    publishCommits(url, 250),
  );
  assert.ok(admitted > 0 && admitted <= 6, `${admitted} publishes`);
});

// API-271
test("an attacker's contract code is limited in gas and in concurrent calls to the chain node", async (t) => {
  const evm = await during(t, Evm.start());
  const node = await during(t, Proxy.start(evm.url));
  const { url } = await during(
    t,
    Deployment.start({ shards: 1, variables: { [`CONCLAVE_CHAIN_${CHAIN_ID}_RPC_URL`]: node.url } }),
  );
  const [account] = evm.accounts;
  const gas = new Set();
  const released = Promise.withResolvers();
  let running = 0;
  let answer = undefined;
  node.manner = async ({ method, params: [call] }, honest) => {
    if (method === "eth_call") gas.add(Number(call.gas));
    if (method !== "eth_call" || call.data.includes(account.slice(2).toLowerCase())) return { body: await honest() };
    running += 1;
    await released.promise;
    // Run the attacker's infinite loop on the node only once and reuse the response, to keep the test short.
    return { body: await (answer ??= honest()) };
  };
  await whileRateLimited(chainCode.attack, url, "chain_requests", async () => {
    assert.equal(running, 12);
    const { hash, signature } = await evm.sign(account);
    const signatures = [{ accountId: `eip155:${CHAIN_ID}:${account}`, hash: bytes(hash), signature: bytes(signature) }];
    const { responses } = await connect(url).identity.verifySmartContractWalletSignatures({ signatures });
    assert.equal(responses[0].isValid, true);
    released.resolve();
  });
  assert.deepEqual([...gas], [10_000_000]);
  assert.match((await answer).result, /^0x00/, "the loop ends, and the signature is invalid");
});
