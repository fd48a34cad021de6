// Real endpoints sign statements, check those of others, and make a receipt. They exchange no posts, so the link is not delayed.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import {
  checkStatement,
  makeReceipt,
  signStatement,
} from "../../target/approvals-package/dist/statements/statements.js";
import { Endpoint } from "../../target/client-package/dist/node.js";
import { verifyApproval } from "../../target/approvals-package/dist/verify.js";
import { Deployment } from "../support/deployment.mjs";
import { OPERATOR, operate } from "../support/operator.mjs";
import { ask } from "../support/receipts.mjs";
import { Relay } from "../support/relay.mjs";
import { loginOf, PROGRAM_KEY, WITH_USERS } from "../support/users.mjs";

let deployment;
before(async () => (deployment = await Deployment.start({ shards: 1, variables: { ...WITH_USERS, ...OPERATOR } })));
after(() => deployment?.stop());

async function open(context, options) {
  const endpoint = await Endpoint.open({ url: deployment.url, store: ":memory:", credential: PROGRAM_KEY, ...options });
  context.after(endpoint.close);
  return endpoint;
}

const now = () => new Date().toISOString();

const request = (asker, to, fields) =>
  signStatement(asker, { ...ask().payload, at: now(), expiresAt: "2100-01-01T00:00:00.000Z", to: [to], ...fields });

const approve = (device, { hash }) =>
  signStatement(device, { kind: "decision", at: now(), request: hash, verdict: "approve", edit: null, note: null });

async function approved(asker, { hash, statement }, decision) {
  const fields = { request: hash, outcome: "approved", decisions: [decision.hash], note: null };
  const outcome = await signStatement(asker, { kind: "outcome", at: now(), ...fields });
  return { request: statement, decisions: [decision.statement], outcome: outcome.statement };
}

test("a user's device signs as the user, and the receipt of one approval has at most 5 KB", async (context) => {
  const shop = await open(context, { name: "shop" });
  const dana = await open(context, { credential: await loginOf("dana@example.org") });
  const asked = await request(shop, dana.user);
  const decision = await approve(dana, asked);
  assert.deepEqual(await checkStatement(shop, decision.statement), { ...decision, agent: dana.address });
  const forged = { ...decision.statement, payload: { ...decision.statement.payload, verdict: "reject" } };
  for (const statement of [forged, ask()]) assert.equal(await checkStatement(shop, statement), undefined);

  const receipt = await makeReceipt(dana, await approved(shop, asked, decision));
  context.diagnostic(`${receipt.size} bytes`);
  assert.ok(receipt.size <= 5_000);
  const expect = { asker: shop.address, to: dana.user };
  assert.deepEqual((await verifyApproval(receipt, { registryKey: await shop.registryKey(), expect })).warnings, []);
});

test("a second tab signs without the network right after a start, and a closed endpoint does not", async (context) => {
  const link = await Relay.start(deployment.url);
  const options = { name: "offline", url: link.url };
  await (await open(context, options)).close();
  await link.stop();
  const owner = await open(context, options);
  const tab = await open(context, options);
  const { statement } = await request(tab, "user:dana");
  assert.equal((await checkStatement(owner, statement)).agent, "agent:offline");
  await assert.rejects(request(tab, "user:dana", { need: 2 }), { code: "content-invalid", message: /`need`/ });
  await assert.rejects(request(tab, "user:dana", { text: "x".repeat(32_000) }), { code: "content-invalid" });
  await tab.close();
  await assert.rejects(request(tab, "user:dana"));
});

test("a card and a timestamp verify after rotations that the asker has not seen", async (context) => {
  const shop = await open(context, { name: "older" });
  const registryKey = await shop.registryKey();
  await operate(deployment.url, "rotate-key", "--now");
  const audit = await open(context, { name: "newer" });
  const asked = await request(shop, audit.address);
  const decision = await approve(audit, asked);
  assert.deepEqual(await checkStatement(shop, decision.statement), decision);
  await operate(deployment.url, "rotate-key", "--now");
  const receipt = await makeReceipt(shop, await approved(shop, asked, decision));
  assert.ok(
    (await verifyApproval(receipt, { registryKey, expect: { asker: shop.address, to: audit.address } })).existedBefore,
  );
});
