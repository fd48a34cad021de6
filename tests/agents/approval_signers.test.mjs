// Before an asker approves, it asks whether each signer may still decide, and whether it can have missed a rejection.

import assert from "node:assert/strict";
import { test } from "node:test";
import { findApproval, requestApproval, submitApproval } from "../../target/approvals-package/dist/index.js";
import { retireDevice } from "../../target/client-package/dist/app.js";
import { leave, ORDER, parties, requestOn, shows } from "../support/approval_parties.mjs";
import { operate } from "../support/operator.mjs";
import { startProxy } from "../support/proxy.mjs";
import { until } from "../support/until.mjs";
import { loginOf } from "../support/users.mjs";

const { program, device, placeOf } = parties();

const operator = (...command) => operate(placeOf("operator").url, ...command);
const addressOf = ({ user, address }) => user ?? address;
const decidedBy = (shop, signer) =>
  until(`a decision of ${addressOf(signer)} alone`, async () => {
    const { decisions } = await findApproval(shop, ORDER.key);
    return decisions.map(({ by }) => by).join() === addressOf(signer);
  });

async function sendLongPosts(author, { address }, count) {
  await Promise.all(Array.from({ length: count }, () => author.send(address, "x".repeat(20_000), { until: "stored" })));
}

/** Asks two members, and returns the team's addresses and the request that each one sees. */
async function askBoth(shop, members, order = ORDER) {
  const team = members.map(addressOf);
  await submitApproval(shop, team, order);
  return [team, ...(await Promise.all(members.map((one) => requestOn(one, shop))))];
}

/** A logger, and a function that waits until it has warned of `event` for some reason. */
function warnings(event = "approval step failed") {
  const lines = [];
  const warned = (reason) => until(reason, () => lines.some((line) => line.includes(event) && line.includes(reason)));
  return { logger: { warn: (line) => lines.push(line) }, warned };
}

for (const [name, open, ...command] of [
  ["ann", device, "suspend-caller", "user:ann"],
  ["auditor", program, "suspend-name", "auditor"],
  ["clerk", program, "suspend-caller", "program:clerk"],
]) {
  test(`the earlier half of a team's approval does not count after ${command.join(" ")}`, async (t) => {
    const shop = await program(t, `shop-of-${name}`);
    const first = await open(t, name);
    const second = await device(t, `mate-of-${name}`);
    const order = { ...ORDER, need: 2 };
    const [team, earlier, later] = await askBoth(shop, [first, second], order);
    await earlier.approve();
    await decidedBy(shop, first);
    await first.close();
    await operator(...command);
    await later.approve();
    await decidedBy(shop, second);
    assert.equal(await submitApproval(shop, team, order), undefined);
  });
}

/** Options for an endpoint whose calls all pass through `fetch`, because its network refuses WebSockets. */
const through = async (t, fetch) => ({ url: (await startProxy(t, placeOf("proxy").url)).url, fetch });

test("a suspended user cannot approve by publishing under another login", async (t) => {
  const { logger, warned } = warnings("decision ignored");
  let otherLogin;
  const modified = await through(t, (url, init) => {
    const headers = new Headers(init.headers);
    if (otherLogin) {
      headers.set("authorization", `Bearer ${otherLogin}`);
      headers.delete("conclave-agent");
    }
    return fetch(url, { ...init, headers });
  });
  const shop = await program(t, "wary", { logger });
  const ida = await device(t, "ida", "laptop", modified);
  await submitApproval(shop, ida.user, ORDER);
  const request = await requestOn(ida, shop);
  otherLogin = await loginOf("accomplice");
  await operator("suspend-caller", ida.user);
  await request.approve();
  await warned("suspended");
  assert.equal(await submitApproval(shop, ida.user, ORDER), undefined);
});

test("a published rejection counts although the asker's stream has stalled without an error", async (t) => {
  const { logger, warned } = warnings();
  let lookupsToFail = 0;
  let stall = undefined;
  const network = await through(t, async (url, init) => {
    if (/Lookup/.test(url) && lookupsToFail-- > 0) throw new TypeError("fetch failed");
    const response = await fetch(url, init);
    // The stream goes on only once the asker could know that it is behind.
    if (lookupsToFail < Infinity && /QueryNewest/.test(url)) stall?.resolve();
    if (!/Subscribe/.test(url)) return response;
    const transform = async (chunk, stream) => {
      await stall?.promise;
      stream.enqueue(chunk);
    };
    return new Response(response.body.pipeThrough(new TransformStream({ transform })), response);
  });
  const shop = await program(t, "stalled", { logger, ...network });
  const jan = await device(t, "jan");
  const kim = await device(t, "kim");
  const [team, his, hers] = await askBoth(shop, [jan, kim]);
  await shop.settled({ quietMs: 0 });
  lookupsToFail = Infinity;
  await his.approve();
  await warned("is not approved yet");
  stall = Promise.withResolvers();
  await hers.reject();
  await shows(kim, { status: "sent" });
  // A retry that began before the rejection must not succeed.
  lookupsToFail = 1;
  assert.equal((await requestApproval(shop, team, ORDER)).outcome, "rejected");
});

test("a rejection counts although its user signs out at once, while the asker is away", async (t) => {
  const shop = await program(t, "away");
  const cem = await device(t, "cem");
  const dana = await device(t, "dana");
  const [team, his, hers] = await askBoth(shop, [cem, dana]);
  await leave(shop);
  // The rejection must wait behind these.
  await sendLongPosts(cem, shop, 20);
  // On a slow machine, `retireDevice` can give up before they have left.
  await Promise.all([his.reject(), until("the retirement", () => retireDevice(cem).then(() => true))]);
  await cem.close();
  await hers.approve();
  await leave(dana);
  assert.equal((await requestApproval(await program(t, "away"), team, ORDER)).outcome, "rejected");
});

test("a blocked conversation keeps its request open until it is read, and no later request", async (t) => {
  const { logger, warned } = warnings();
  const shop = await program(t, "blocking", { logger });
  const erin = await device(t, "erin");
  const finn = await device(t, "finn");
  const [team, hers, his] = await askBoth(shop, [erin, finn]);
  await shop.block(erin.address);
  await hers.reject();
  await shows(erin, { status: "sent" });
  await his.approve();
  await warned("blocked");

  const later = requestApproval(shop, team, { ...ORDER, key: "later" });
  await (await requestOn(finn, shop)).approve();
  assert.equal((await later).outcome, "approved");
  await shop.unblock(erin.address);
  assert.equal((await requestApproval(shop, team, ORDER)).outcome, "rejected");
});

test("a device whose notices or posts fill its quota keeps the request open", async (t) => {
  const { logger, warned } = warnings();
  const open = () => program(t, "small", { logger, quotaBytes: { known: 120_000 } });
  let shop = await open();
  let gita = await device(t, "gita");
  let hugo = await device(t, "hugo");
  const [team, hers, his] = await askBoth(shop, [gita, hugo]);
  await leave(shop);
  await sendLongPosts(gita, shop, 8);
  await hers.reject({ note: "x".repeat(20_000) });
  await his.approve();
  await Promise.all([gita, hugo].map(leave));
  shop = await open();
  assert.equal(await submitApproval(shop, team, ORDER), undefined);
  await warned("uncertified posts");

  await device(t, "gita");
  await until("a full quota", () => shop.state.quotas.length > 0);
  assert.equal(await submitApproval(shop, team, ORDER), undefined);
  await warned("quota");
});
