// How requests reach devices, and what an asker can see of that. apps/approvals/src/delivery/rules/delivery.test.mjs has the rules.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  approvals,
  findApproval,
  listApprovals,
  requestApproval,
  submitApproval,
  withdrawApproval,
} from "../../target/approvals-package/dist/index.js";
import { acceptDevice, listDevices, retireDevice } from "../../target/client-package/dist/app.js";
import { readContent } from "../../target/client-package/dist/node.js";
import { sendReply } from "../../target/approvals-package/dist/asking/sending.js";
import { APPROVAL_LIMITS } from "../../target/approvals-package/dist/delivery/rules/limits.js";
import { approvalPartsOf, buildApprovalParts } from "../../target/approvals-package/dist/parts.js";
import { leave, ORDER, parties, requestOn } from "../support/approval_parties.mjs";
import { texts } from "../support/machine.mjs";
import { until } from "../support/until.mjs";

const { program, device } = parties();

const HOUR_MS = 3_600_000;

/** Each addressee's state, or the reason why it waits. */
const statesOf = async (asker, key = ORDER.key) =>
  (await findApproval(asker, key)).addressees.map((one) => ("reason" in one ? one.reason : one.state));

const reaches = (asker, states) =>
  until(`the states ${states}`, async () => (assert.deepEqual(await statesOf(asker), states), true));

test("a request to a mistyped user has no device at once, and the log says so", async (t) => {
  const warnings = [];
  const shop = await program(t, "typo", { logger: { warn: (line) => warnings.push(line) } });
  await device(t, "dana");
  await submitApproval(shop, "user:Dana", ORDER);
  assert.deepEqual((await findApproval(shop, ORDER.key)).addressees, [{ address: "user:Dana", state: "no-device" }]);
  assert.deepEqual(warnings, ["conclave[typo] user has no device to=user:Dana"]);
  await withdrawApproval(shop, ORDER.key);
  assert.deepEqual(await statesOf(shop), ["no-device"]);
});

test("an addressee's state follows its furthest device, and the list filters by addressee", async (t) => {
  const desk = await program(t, "desk");
  const team = /** @type {const} */ (["user:ann", "user:ben", "user:cem", "user:dev"]);
  const ann = await device(t, "ann");
  const dev = await device(t, "dev");
  await leave(await device(t, "ben"));
  await desk.block(dev.address);
  await submitApproval(desk, team, { ...ORDER, need: 2 });
  await reaches(desk, ["stored", "sent", "no-device", "blocked"]);
  await (await requestOn(ann, desk)).approve();
  await reaches(desk, ["decided", "sent", "no-device", "blocked"]);
  await retireDevice(ann);
  await listDevices(desk, "user:ann", { maxAgeMs: 0 });
  await reaches(desk, ["no-device", "sent", "no-device", "blocked"]);
  await withdrawApproval(desk, ORDER.key);
  assert.deepEqual(await statesOf(desk), ["decided", "sent", "no-device", "not-sent"]);

  await submitApproval(desk, "user:ann", { ...ORDER, key: "alone" });
  const keys = async (options) => (await Array.fromAsync(listApprovals(desk, options))).map(({ key }) => key);
  assert.deepEqual(await keys({ to: "user:ann" }), [ORDER.key, "alone"]);
  assert.deepEqual(await keys({ to: "user:ben" }), [ORDER.key]);
  assert.deepEqual(await keys({ to: "user:ben", status: "open" }), []);
  await assert.rejects(keys({ to: "ben" }), { code: "invalid-address" });
});

test("a device that waits to be accepted is not asked, and gets the open request when it is accepted", async (t) => {
  const bank = await program(t, "bank", { newDevices: "ask" });
  const laptop = await device(t, "lars");
  await listDevices(bank, "user:lars");
  const added = await device(t, "lars", "added");
  const asked = requestApproval(bank, "user:lars", ORDER);
  await requestOn(laptop, bank);
  assert.deepEqual(
    (await bank.conversations()).map(({ address }) => address),
    [laptop.address],
  );

  await acceptDevice(bank, added.address);
  await (await requestOn(added, bank)).approve();
  assert.partialDeepStrictEqual(await asked, { outcome: "approved", decisions: [{ device: added.address }] });
});

test("an open tab gets a request, although five private windows have pushed it out before it was ever asked", async (t) => {
  const shop = await program(t, "windows");
  const own = await device(t, "wim");
  for (const number of [1, 2, 3, 4, 5]) await (await device(t, "wim", `private-${number}`)).close();
  assert.equal((await listDevices(shop, "user:wim", { maxAgeMs: 0 }))[0].state, "idle");
  // The page names no asker, so it says no hello.
  const listed = (key) =>
    until(`the request ${key}`, async () => (await approvals(own).load()).requests.some((one) => one.key === key));
  for (const key of ["first", "second"]) {
    await submitApproval(shop, "user:wim", { ...ORDER, key });
    await listed(key);
  }
});

test("a closed tab that five private windows have pushed out costs one request, and gets the others when it is opened", async (t) => {
  const shop = await program(t, "reopened");
  const first = await device(t, "una");
  await first.close();
  for (const number of [1, 2, 3, 4, 5]) await (await device(t, "una", `private-${number}`)).close();
  const keys = ["a", "b", "c"];
  for (const key of keys) await submitApproval(shop, "user:una", { ...ORDER, key });
  assert.equal(shop.state.posts.filter(({ address }) => address === first.address).length, 1);
  const list = approvals(await device(t, "una"));
  await until("all requests", async () => (await list.load()).requests.length === keys.length);
});

test("an asker whose values are full refuses new requests, and still ends an open one", async (t) => {
  const shop = await program(t, "full");
  const asked = requestApproval(shop, "user:fay", ORDER);
  await until("the request", () => findApproval(shop, ORDER.key));
  for (let size = 131_000, count = 0; size > 0; count += 1)
    await shop.values.put(`${count}`, "x".repeat(size)).catch((error) => {
      assert.equal(error.code, "quota-exceeded");
      size >>= 1;
    });
  await assert.rejects(submitApproval(shop, "user:fay", { ...ORDER, key: "new" }), { code: "quota-exceeded" });
  await (await requestOn(await device(t, "fay"), shop)).approve();
  assert.equal((await asked).outcome, "approved");
});

/** Gives the outbox a reply for a program, as an `AgentObject` does after `onApproval`, and waits for the first attempt. */
async function reply(asker, { address: to }, text) {
  const payload = { kind: "message", content: [{ type: "text", text }] };
  const entry = { to, key: `reply-${text}`, payload, until: asker.now() + 3_600_000, payer: asker.address };
  await (await approvalPartsOf(asker).outbox.add({ ...entry, waiting: { [to]: asker.address } })).result;
}

test("a device that is away gets the replies that fit into its window, and then only the latest", async (t) => {
  const asker = await program(t, "thankful");
  const away = await program(t, "away");
  await leave(away);
  asker.limits = { ...asker.limits, unfinishedPosts: 8 };
  buildApprovalParts(asker, { limits: { ...APPROVAL_LIMITS, messagesPerDevice: 2 } }).start();
  for (const text of "12345678") await reply(asker, away, text);
  const returned = await program(t, "away");
  await until("the last reply", async () => (await texts(returned, asker.address)).includes("8"));
  assert.deepEqual(await texts(returned, asker.address), [..."123478"]);
});

test("a reply that can never be sent is reported once, and leaves the outbox", async (t) => {
  const asker = await program(t, "blocking");
  const blocked = await program(t, "blocked");
  const codes = [];
  buildApprovalParts(asker, { onError: ({ code }) => codes.push(code) }).start();
  await asker.block(blocked.address);
  await reply(asker, blocked, "thanks");
  assert.deepEqual([codes, await asker.values.list("delivery/entries/")], [["blocked"], []]);
});

/**
 * Keeps `now` as it is just after the local clock was set ahead. With the real jump, the first timer would notice it and measure again, and
 * so hide from the test which code takes the estimate.
 */
const estimateAhead = (t, endpoint, hours) => t.mock.method(endpoint, "now", () => Date.now() + hours * HOUR_MS);

test("no post of an approval is dated by the estimate after a jump of the clock", async (t) => {
  const shop = await program(t, "hasty");
  const laptop = await device(t, "hedy");
  for (const endpoint of [shop, laptop]) estimateAhead(t, endpoint, 2);
  const posts = (count) =>
    until(`${count} posts`, async () => {
      const { entries } = await laptop.history(shop.address);
      return entries.length === count && entries;
    });
  const request = requestOn(laptop, shop);
  await posts(1);
  const asked = requestApproval(shop, laptop.user, ORDER);
  await (await request).approve();
  await asked;
  const parts = approvalPartsOf(shop);
  await sendReply(parts, await parts.sentRequests.get(ORDER.key), "Ordered");
  // The hello, the request, the decision, the outcome and the reply.
  const hoursAhead = ({ content }) => Math.round(Math.abs(readContent(content).context.at - Date.now()) / HOUR_MS);
  assert.deepEqual((await posts(5)).map(hoursAhead), [0, 0, 0, 0, 0]);
});

test("the outbox drops no open request by the estimate after a jump of the clock", async (t) => {
  const shop = await program(t, "leaping");
  estimateAhead(t, shop, 365 * 24);
  await submitApproval(shop, "user:lea", ORDER);
  assert.equal((await shop.values.list("delivery/entries/")).length, 1);
  assert.equal((await requestOn(await device(t, "lea"), shop)).key, ORDER.key);
});
