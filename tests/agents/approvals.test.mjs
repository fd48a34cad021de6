// Approvals between real endpoints. tests/rules/approval_rules.test.mjs has the rules, and the orders that a test cannot force here.

import assert from "node:assert/strict";
import { after, afterEach, before, test } from "node:test";
import {
  acceptDevice,
  approvals,
  ask,
  findApproval,
  listDevices,
  requestApproval,
  retireDevice,
  serve,
  submitApproval,
  verifyApproval,
} from "../../target/client-package/dist/app.js";
import { Endpoint, readContent, readQuestion } from "../../target/client-package/dist/node.js";
import { Machine } from "../support/machine.mjs";
import { until } from "../support/until.mjs";
import { loginOf, PROGRAM_KEY, WITH_USERS } from "../support/users.mjs";

const machine = new Machine();
before(() => machine.start({ ...WITH_USERS, CONCLAVE_FILES_ENABLED: "true", CONCLAVE_LIMITS_FACTOR: 100 }));
afterEach(() => machine.stopChildren());
after(() => machine.stop());

const ORDER = { key: "order 7", text: "Buy 3 chairs?", input: { total: 1240 } };
const quote = (words = "3 chairs", name = "quote.pdf") => new File([words], name, { type: "application/pdf" });

async function open(t, store, options) {
  const endpoint = await Endpoint.open({ url: machine.url, store: machine.file(`${store}.db`), ...options });
  t.after(endpoint.close);
  return endpoint;
}
const program = (t, name) => open(t, name, { name, credential: PROGRAM_KEY });
const device = async (t, user, name, options) =>
  open(t, `${user}-${name}`, { credential: await loginOf(user), ...options });

/** Waits until the device's only request has these fields. */
const shows = (endpoint, fields, options) =>
  until(`a request with ${JSON.stringify(fields)}`, async () => {
    const list = await approvals(endpoint, options).load();
    assert.equal(list.length, 1);
    assert.partialDeepStrictEqual(list[0], fields);
    return list[0];
  });

test("a user who has never opened the app gets the request on the first device, and a later device shows the outcome", async (t) => {
  const shop = await program(t, "shop");
  const order = { ...ORDER, files: [quote()] };
  assert.equal(await submitApproval(shop, "user:dana", order), undefined);
  const laptop = await device(t, "dana", "laptop");
  const { approve, reject, receipt, files, ...request } = await approvals(laptop).next();
  assert.partialDeepStrictEqual(request, { ...ORDER, asker: shop.address, isKnown: false, status: "open" });
  assert.deepEqual([files[0].name, await (await files[0].blob()).text()], ["quote.pdf", "3 chairs"]);
  await Promise.all([approve(), approve()]);
  await assert.rejects(reject(), { code: "idempotency-conflict" });

  const result = await requestApproval(shop, "user:dana", order);
  assert.partialDeepStrictEqual(result, { ...ORDER, outcome: "approved", by: "user:dana", device: laptop.address });
  for (const file of [await receipt(), await result.receipt()]) {
    const verified = await verifyApproval(file, { registryKey: await shop.registryKey(), files: [quote()] });
    assert.partialDeepStrictEqual(verified, {
      decision: "approved",
      by: "user:dana",
      filesMatch: true,
      confirmed: true,
    });
  }

  const phone = await device(t, "dana", "phone", { accept: "none" });
  const [list, seen] = [approvals(phone, { from: [shop.address] }), new Set()];
  t.after(list.subscribe(() => list.get().map(({ status }) => seen.add(status))));
  await until("the outcome", () => list.get()[0]?.decidedOn === "other-device" && seen.size > 0);
  assert.deepEqual([...seen], ["approved"]);
  await assert.rejects(list.get()[0].receipt(), { code: "not-found", retryable: false });
});

test("a new device's hello brings an old request before the asker's next look", async (t) => {
  const patient = await program(t, "patient");
  await submitApproval(patient, "user:cleo", ORDER);
  // At the age of a day, the next look is a minute away. That is longer than this test waits.
  const [[note, stored]] = await patient.values.list("approvals/asked/");
  await patient.values.put(note, { ...stored, askedAt: stored.askedAt - 86_400_000 });
  await submitApproval(patient, "user:cleo", ORDER);
  const list = approvals(await device(t, "cleo", "laptop"), { from: [patient.address, "agent:not-registered"] });
  t.after(list.subscribe(() => undefined));
  await until("the request", () => list.get()[0]?.isKnown);
});

test("an agent that is killed between request and decision resumes by its key, and asks only once", async (t) => {
  const laptop = await device(t, "erin", "laptop");
  const start = () => machine.member("mortal", { credential: PROGRAM_KEY });
  const asks = (endpoint, order, { requestApproval }) =>
    requestApproval(endpoint, "user:erin", { ...order, files: [new File(["3 chairs"], "quote.pdf")] });
  const first = await start();
  first.run(asks, ORDER);
  const request = await approvals(laptop).next();
  await first.kill();
  await request.reject("too dear");
  await shows(laptop, { status: "deciding", decision: "rejected" });

  const second = await start();
  const result = await second.run(asks, ORDER);
  assert.partialDeepStrictEqual(result, { outcome: "rejected", reason: "too dear" });
  await second.kill();
  assert.deepEqual(await (await start()).run(asks, ORDER), result);
  await shows(laptop, { status: "rejected", decidedOn: "this-device", hasReceipt: true });
});

test("when two devices decide differently, one counts, and the other shows that it was too late", async (t) => {
  const [grocer, laptop, phone] = [
    await program(t, "grocer"),
    await device(t, "finn", "a"),
    await device(t, "finn", "b"),
  ];
  const asked = requestApproval(grocer, "user:finn", ORDER);
  const requests = await Promise.all([laptop, phone].map((one) => approvals(one).next()));
  await Promise.all([requests[0].approve(), requests[1].reject()]);
  const { outcome, device: first } = await asked;
  const [winner, loser] = outcome === "approved" ? [laptop, phone] : [phone, laptop];
  assert.equal(first, winner.address);
  await shows(winner, { status: outcome, decidedOn: "this-device", isTooLate: false });
  await shows(loser, { status: outcome, decidedOn: "other-device", isTooLate: true });
  assert.equal((await requestApproval(grocer, "user:finn", ORDER)).outcome, outcome);
});

test("a decision after the deadline changes nothing, and is shown as too late", async (t) => {
  const [hasty, laptop] = [await program(t, "hasty"), await device(t, "gita", "laptop")];
  const result = await requestApproval(hasty, "user:gita", { ...ORDER, expiresAt: new Date(hasty.now() + 2_000) });
  assert.deepEqual([result.outcome, result.by], ["expired", undefined]);
  await assert.rejects(result.receipt(), { code: "not-found" });
  await (await shows(laptop, { status: "expired" })).approve();
  await shows(laptop, { status: "expired", decision: "approved", isTooLate: true });
  await until("the late decision", async () => !(await hasty.inbox().next()).done);
  // A new deadline does not open it again.
  assert.equal((await requestApproval(hasty, "user:gita", ORDER)).outcome, "expired");
});

test("a decision of a device that was retired before the asker looked does not count", async (t) => {
  const [stolen, phone] = [await device(t, "hugo", "stolen"), await device(t, "hugo", "phone")];
  let wary = await program(t, "wary");
  await submitApproval(wary, "user:hugo", ORDER);
  const [theirs, own] = await Promise.all([stolen, phone].map((one) => approvals(one).next()));
  await wary.close();
  // The asker's endpoint certifies the decision while nothing follows the request.
  wary = await program(t, "wary");
  await theirs.approve();
  await until("the decision", async () => !(await wary.inbox().next()).done);
  const list = approvals(stolen);
  t.after(list.subscribe(() => undefined));
  await shows(stolen, { status: "deciding" });
  await retireDevice(phone, stolen.address);
  // An idle device learns of its end at its next call.
  await listDevices(stolen, undefined, { maxAgeMs: 0 }).catch(() => undefined);
  await until("the end of the wait", () => list.get()[0].status === "unknown");
  await assert.rejects(theirs.receipt(), { code: "not-found", retryable: false });

  assert.equal(await submitApproval(wary, "user:hugo", ORDER), undefined);
  await own.reject();
  const { outcome, device: by } = await requestApproval(wary, "user:hugo", ORDER);
  assert.deepEqual([outcome, by], ["rejected", phone.address]);
});

test("a device that waits to be accepted is not asked, even by its own address", async (t) => {
  const bank = await open(t, "bank", { name: "bank", credential: PROGRAM_KEY, newDevices: "ask" });
  await device(t, "lars", "laptop");
  await listDevices(bank, "user:lars");
  const added = await device(t, "lars", "added");
  assert.equal(await submitApproval(bank, added.address, ORDER), undefined);
  assert.deepEqual(await bank.conversations(), []);

  await acceptDevice(bank, added.address);
  const asked = requestApproval(bank, added.address, ORDER);
  await (await approvals(added).next()).approve();
  assert.partialDeepStrictEqual(await asked, { outcome: "approved", device: added.address });
});

test("a key is refused for another amount, text or file, before and after the decision", async (t) => {
  const [clerk, boss] = [await program(t, "clerk"), await program(t, "boss")];
  const order = { ...ORDER, input: { total: 1240, unit: "EUR" }, files: [quote()] };
  const refusesOthers = async () => {
    for (const other of [
      { input: { total: 12_400, unit: "EUR" } },
      { input: undefined },
      { text: "Buy 30 chairs?" },
      { files: [quote("9 chairs")] },
      { files: [quote("3 chairs", "invoice.pdf")] },
      { files: [] },
    ])
      await assert.rejects(requestApproval(clerk, boss.address, { ...order, ...other }), {
        code: "idempotency-conflict",
      });
  };
  await submitApproval(clerk, boss.address, order);
  await refusesOthers();
  assert.equal(await findApproval(clerk, boss.address, order.key), undefined);
  // A program answers it like any other question.
  const { message } = (await boss.messages().next()).value;
  await boss.send(clerk.address, readQuestion(message).answer("approve"));
  const same = { ...order, input: { unit: "EUR", total: 1240 }, files: [quote()] };
  assert.equal((await requestApproval(clerk, boss.address, same)).by, boss.address);
  await refusesOthers();
  assert.equal((await findApproval(clerk, boss.address, order.key)).outcome, "approved");
});

test("`serve` keeps a decision on an own request from its handler, but not the same answer to another question", async (t) => {
  const [buyer, chief, handled] = [await program(t, "buyer"), await program(t, "chief"), []];
  void serve(chief, (message) => readQuestion(message).answer("approve"));
  void serve(buyer, ({ hash }) => void handled.push(hash));
  assert.equal((await requestApproval(buyer, chief.address, ORDER)).outcome, "approved");
  const [{ hash }] = await ask(buyer, [chief.address], "Which word?");
  await until("the answer", () => handled.length > 0);
  assert.deepEqual(handled, [hash]);
});

test("a decision that stays uncertified gets `received`, and counts when its device returns", async (t) => {
  let [slow, laptop] = [await program(t, "slow"), await device(t, "iris", "laptop")];
  await Promise.all([slow.send(laptop.address, "hello"), submitApproval(slow, "user:iris", ORDER)]);
  const request = await approvals(laptop).next();
  await slow.close();
  await request.approve();
  await laptop.settled();
  await laptop.close();

  slow = await program(t, "slow");
  const asked = requestApproval(slow, "user:iris", ORDER);
  await until("the signal", () =>
    slow.state.posts.some(({ content }) => readContent(content).signal?.kind === "received"),
  );
  assert.equal(await findApproval(slow, "user:iris", ORDER.key), undefined);
  laptop = await device(t, "iris", "laptop");
  assert.equal((await asked).outcome, "approved");
});

test("a person sees hidden characters, and no request that is invalid, in a group, blocked or from another asker", async (t) => {
  const [sly, third, laptop] = [await program(t, "sly"), await program(t, "third"), await device(t, "jo", "laptop")];
  await submitApproval(sly, "user:jo", {
    key: "k",
    text: "Pay\u202e?",
    input: { "a\u200b\u200b": 1, "a\u200b\u200c": 2 },
  });
  const { content } = await until("the request", async () => (await laptop.history(sly.address)).entries[0]);
  await sly.send(laptop.address, [{ type: "text", text: "And sell the house." }, ...content]);
  await sly.send(`group:${laptop.name},${third.name}`, content);
  await until(
    "both posts",
    async () => (await laptop.conversations()).reduce((sum, { posts }) => sum + posts, 0) === 3,
  );

  const { input } = await shows(laptop, { text: "Pay⟨U+202E⟩?", isKnown: false });
  assert.deepEqual(Object.values(input), [1, 2]);
  assert.deepEqual(await approvals(laptop, { from: [third.address] }).load(), []);
  await laptop.block(sly.address);
  assert.deepEqual(await approvals(laptop).load(), []);
});

test("an invalid request is refused and leaves its key free, and closing ends every wait", async (t) => {
  const careless = await program(t, "careless");
  const deep = Array.from({ length: 70 }).reduce((inner) => [inner], 0);
  for (const [code, change, to = "user:kim"] of [
    ["invalid-address", {}, "group:a,b"],
    ["invalid-address", {}, `user:${"k".repeat(257)}`],
    ["invalid-address", {}, careless.address],
    ["unknown-agent", {}, "agent:nobody"],
    ["invalid-options", { key: undefined }],
    ["invalid-options", { key: "k".repeat(129) }],
    ["content-invalid", { text: "" }],
    ["content-invalid", { text: "x".repeat(33_000) }],
    ["content-invalid", { input: { when: new Date() } }],
    ["content-invalid", { input: deep }],
    ["invalid-options", { files: ["quote.pdf"] }],
    ["invalid-options", { expiresAt: 60_000 }],
    ["invalid-options", { expiresAt: new Date(NaN) }],
    ["invalid-options", { timeout: 1 }],
  ])
    await assert.rejects(requestApproval(careless, to, { ...ORDER, ...change }), { code }, JSON.stringify(change));
  assert.deepEqual(await careless.values.list("approvals/"), []);

  const century = { ...ORDER, expiresAt: Date.now() + 100 * 365 * 86_400_000 };
  const waits = [requestApproval(careless, "user:kim", century), approvals(careless).next()];
  const ended = Promise.all(waits.map((wait) => assert.rejects(wait, { name: "ConclaveError" })));
  await submitApproval(careless, "user:kim", century);
  await careless.close();
  await ended;
});
