// Approvals between real endpoints. apps/approvals/src/asking/rules/planner.test.mjs has the rules, and the orders that a test cannot force here.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  approvals,
  findApproval,
  listApprovals,
  requestApproval,
  submitApproval,
  verifyApproval,
  withdrawApproval,
} from "../../target/approvals-package/dist/index.js";
import { ORDER, parties, requestOn, shows } from "../support/approval_parties.mjs";
import { until } from "../support/until.mjs";

const { program, device } = parties();

const quote = (words = "3 chairs", name = "quote.pdf") => new File([words], name, { type: "application/pdf" });
const usersOf = (...names) => names.map((name) => `user:${name}`);

/** Throws unless the receipt proves what is expected of this asker. */
const proves = async (file, asker, expect) =>
  verifyApproval(await file, { registryKey: await asker.registryKey(), expect: { asker: asker.address, ...expect } });

test("a user who has never opened the app gets the request on the first device, and a later device gets only what is open", async (t) => {
  const shop = await program(t, "shop");
  const order = { ...ORDER, files: [quote()] };
  const asked = requestApproval(shop, "user:dana", order);
  const { id, askedAt } = await until("the request", () => findApproval(shop, order.key));
  const laptop = await device(t, "dana");
  const { approve, reject, receipt, files, ...request } = await requestOn(laptop, shop);
  assert.partialDeepStrictEqual(request, { ...ORDER, id, askedAt, asker: shop.address, to: ["user:dana"], need: 1 });
  assert.deepEqual([files[0].name, await (await files[0].blob()).text()], ["quote.pdf", "3 chairs"]);
  await assert.rejects(approve({ total: 10 }), { code: "invalid-options" });
  await Promise.all([approve(new Event("click")), approve()]);
  await assert.rejects(reject(), { code: "idempotency-conflict" });

  const result = await asked;
  const decisions = [{ by: "user:dana", device: laptop.address, verdict: "approve" }];
  assert.partialDeepStrictEqual(result, { ...ORDER, id, outcome: "approved", decisions, wasStored: false });
  const { decidedAt } = result;
  assert.partialDeepStrictEqual(await requestApproval(shop, "user:dana", order), { decidedAt, wasStored: true });

  const phone = await device(t, "dana", "phone", { accept: "none" });
  await submitApproval(shop, "user:dana", { key: "later", text: "Another?" });
  const list = approvals(phone, { from: [shop.address] });
  assert.equal(list.get().isLoading, true);
  t.after(list.subscribe(() => undefined));
  await list.next();
  assert.deepEqual(
    list.get().requests.map(({ key }) => key),
    ["later"],
  );
  const ended = await until("the outcome", async () =>
    (await approvals(laptop).load()).requests.find((one) => one.decidedAt),
  );
  assert.partialDeepStrictEqual(ended, { askedAt, decidedAt, decisions });
  for (const make of [receipt, result.receipt, ended.receipt])
    await proves(make(), shop, { ...order, to: ["user:dana"], need: 1 });
  await until("an empty inbox", async () => (await shop.inbox().next()).done && (await phone.inbox().next()).done);
});

test("two of three approve, and a user with two devices counts once", async (t) => {
  const desk = await program(t, "desk");
  const to = usersOf("ann", "ben", "cem");
  const devices = await Promise.all([["ann"], ["ann", "phone"], ["ben"], ["cem"]].map((one) => device(t, ...one)));
  const asked = requestApproval(desk, to.toReversed(), { ...ORDER, need: 2 });
  const [laptop, phone, ben] = await Promise.all(devices.map((one) => requestOn(one, desk)));
  await Promise.all([laptop.approve({ note: "fine" }), phone.approve({ note: "fine" })]);
  await until("both decisions", async () => (await findApproval(desk, ORDER.key)).decisions.length === 2);
  assert.equal(await submitApproval(desk, to, { ...ORDER, need: 2 }), undefined);
  await shows(devices[0], { status: "sent", to, need: 2 });

  await ben.approve();
  const decisions = [{ by: "user:ann", note: "fine" }, { by: "user:ben" }];
  assert.partialDeepStrictEqual(await asked, { outcome: "approved", decisions });
  const late = await shows(devices[3], { status: "approved", decisions });
  await assert.rejects(late.reject(), { code: "idempotency-conflict" });
  await proves(late.receipt(), desk, { ...ORDER, to, need: 2 });
});

test("an approver lowers an amount within its schema, and that is an outcome of its own", async (t) => {
  const till = await program(t, "till");
  const laptop = await device(t, "eve");
  const refund = { text: "Refund?", input: { euros: 400, order: 7 }, editable: { euros: { maximum: 400 } } };
  const asked = requestApproval(till, "user:eve", { ...refund, key: "lowered" });
  const { approve, editable } = await requestOn(laptop, till);
  assert.deepEqual(editable, refund.editable);
  for (const edit of [{ euros: 401 }, { order: 8 }])
    await assert.rejects(approve({ edit }), { code: "content-invalid" });
  await assert.rejects(approve({ edit: new Map([["euros", 10]]) }), { code: "invalid-options" });
  await approve({ edit: { euros: 10 } });
  assert.partialDeepStrictEqual(await asked, { outcome: "edited", input: { euros: 10, order: 7 } });

  // A form sends its fields also if nobody has changed them.
  const unchanged = requestApproval(till, "user:eve", { ...refund, key: "unchanged" });
  await (await requestOn(laptop, till)).approve({ edit: { euros: 400 } });
  assert.equal((await unchanged).outcome, "approved");
});

test("a form that sends back a text with its marks for hidden characters has not edited it", async (t) => {
  const mailer = await program(t, "mailer");
  const laptop = await device(t, "uma");
  const mail = { key: "mail", text: "Send?", input: { body: "co\u00adoperate" }, editable: { body: {} } };
  const asked = requestApproval(mailer, "user:uma", mail);
  const { approve, input } = await requestOn(laptop, mailer);
  assert.deepEqual(input, { body: "co⟨U+00AD⟩operate" });
  await approve({ edit: input });
  assert.partialDeepStrictEqual(await asked, { outcome: "approved", input: mail.input });
});

test("a withdrawal ends a request that is still uploading its file", async (t) => {
  const fickle = await program(t, "fickle");
  const calls = [
    requestApproval(fickle, "user:val", { ...ORDER, files: [quote()] }),
    withdrawApproval(fickle, ORDER.key),
  ];
  for (const { outcome } of await Promise.all(calls)) assert.equal(outcome, "withdrawn");
});

test("a withdrawn request cannot be approved, a stored outcome stands, and the list has both", async (t) => {
  const kiosk = await program(t, "kiosk");
  const boss = await program(t, "boss");
  const asked = requestApproval(kiosk, boss.address, { ...ORDER, key: "cancelled" });
  const { approve } = await requestOn(boss, kiosk);
  const withdrawn = { outcome: "withdrawn", note: "The customer has cancelled.", decisions: [], wasStored: false };
  assert.partialDeepStrictEqual(await withdrawApproval(kiosk, "cancelled", { note: withdrawn.note }), withdrawn);
  assert.partialDeepStrictEqual(await asked, withdrawn);
  await shows(boss, { status: "withdrawn", note: withdrawn.note });
  await assert.rejects(approve(), { code: "idempotency-conflict" });

  const paid = requestApproval(kiosk, boss.address, { ...ORDER, key: "paid" });
  await (await requestOn(boss, kiosk)).approve();
  const { askedAt } = await paid;
  assert.partialDeepStrictEqual(await withdrawApproval(kiosk, "paid"), { outcome: "approved", wasStored: true });
  await assert.rejects(withdrawApproval(kiosk, "unknown"), { code: "not-found" });

  await submitApproval(kiosk, boss.address, { ...ORDER, key: "waiting" });
  const keys = (options) => Array.fromAsync(listApprovals(kiosk, options), ({ key }) => key);
  assert.deepEqual(await keys(), ["cancelled", "paid", "waiting"]);
  assert.deepEqual(await keys({ since: new Date(askedAt) }), ["paid", "waiting"]);
  assert.deepEqual(await keys({ until: askedAt }), ["cancelled"]);
  assert.deepEqual([await keys({ status: "open" }), await keys({ status: "approved" })], [["waiting"], ["paid"]]);
  await assert.rejects(keys({ status: "done" }), { code: "invalid-options" });
});

test("a request expires by itself, and its device then signs no decision", async (t) => {
  const hasty = await program(t, "hasty");
  const laptop = await device(t, "gita");
  const result = await requestApproval(hasty, "user:gita", { ...ORDER, expiresAt: new Date(Date.now() + 4_000) });
  assert.deepEqual([result.outcome, result.decisions], ["expired", []]);
  const { approve } = await shows(laptop, { status: "expired", decidedAt: result.decidedAt });
  await assert.rejects(approve(), { code: "idempotency-conflict" });
  // A new deadline does not open it again.
  assert.equal((await requestApproval(hasty, "user:gita", ORDER)).outcome, "expired");
});

test("a deadline that passes during an upload gives a valid receipt, whose request is not dated after it", async (t) => {
  const uploader = await program(t, "uploader");
  const { now } = Date;
  const attach = uploader.attach.bind(uploader);
  const expiresAt = now() + 1;
  // The clock stands still until the upload begins, however slow this machine is.
  const clock = t.mock.method(Date, "now", () => expiresAt - 1);
  t.mock.method(uploader, "attach", async (...given) => {
    clock.mock.restore();
    await until("the deadline", () => now() > expiresAt);
    return attach(...given);
  });
  const result = await requestApproval(uploader, "user:ulla", { ...ORDER, files: [quote()], expiresAt });
  const receipt = await result.receipt();
  await proves(receipt, uploader, { to: "user:ulla", outcome: "expired" });
  const { payload } = JSON.parse(await receipt.text()).request;
  assert.equal(payload.at, payload.expiresAt);
});

test("ten minutes are ten minutes on a machine whose clock is 20 minutes off", async (t) => {
  const { now } = Date;
  let aheadMs = 0;
  t.mock.method(Date, "now", () => now() + aheadMs);
  for (const [name, minutes] of Object.entries({ slow: -20, fast: 20 })) {
    aheadMs = minutes * 60_000;
    await (await program(t, name)).close();
    const asker = await program(t, name);
    await submitApproval(asker, "user:hana", { ...ORDER, expiresAt: new Date(Date.now() + 600_000) });
    const { askedAt, expiresAt, status } = await findApproval(asker, ORDER.key);
    const left = [askedAt, expiresAt].map((time) => Math.abs(Math.round((time - now()) / 60_000)));
    assert.deepEqual([status, ...left], ["open", 0, 10]);
    await asker.close();
  }
});

test("on a page, a button works only when its request has stood still", async (t) => {
  const sudden = await program(t, "sudden");
  const laptop = await device(t, "ida");
  const list = approvals(laptop, { from: [sudden.address] });
  const clicks = new Map();
  // The finger is on the oldest request whenever the number of requests changes.
  const click = ({ requests }) => {
    const oldest = requests.at(-1);
    if (oldest === undefined || clicks.has(requests.length)) return;
    clicks.set(requests.length, Promise.all([oldest.isReady, oldest.approve().catch(({ retryable }) => retryable)]));
  };
  t.after(list.subscribe(() => click(list.get())));
  for (const count of [1, 2]) {
    await submitApproval(sudden, "user:ida", { ...ORDER, key: `order ${count}` });
    assert.deepEqual(await until("the early click", () => clicks.get(count)), [false, true]);
    await until("the buttons", () => list.get().requests.every(({ isReady }) => isReady));
  }
  await list.get().requests.at(-1).approve();
  assert.equal((await requestApproval(sudden, "user:ida", { ...ORDER, key: "order 1" })).outcome, "approved");
});

test("a key is refused for another request, before and after the decision", async (t) => {
  const clerk = await program(t, "clerk");
  const chief = await program(t, "chief");
  const to = [chief.address, "user:zoe"];
  const order = { ...ORDER, input: { total: 1240, unit: "EUR" }, files: [quote()] };
  const refusesOthers = async () => {
    for (const [other, addressees = to] of [
      [{ input: { total: 12_400, unit: "EUR" } }],
      [{ input: undefined }],
      [{ text: "Buy 30 chairs?" }],
      [{ files: [quote("9 chairs")] }],
      [{ files: [quote("3 chairs", "invoice.pdf")] }],
      [{ files: [] }],
      [{ need: 2 }],
      [{ editable: { total: {} } }],
      [{}, chief.address],
    ])
      await assert.rejects(requestApproval(clerk, addressees, { ...order, ...other }), {
        code: "idempotency-conflict",
      });
  };
  await submitApproval(clerk, to, order);
  await refusesOthers();
  await (await requestOn(chief, clerk)).approve();
  const same = { ...order, input: { unit: "EUR", total: 1240 }, files: [quote()] };
  assert.equal((await requestApproval(clerk, to, same)).decisions[0].by, chief.address);
  await refusesOthers();
});

test("the largest request and the largest outcome fit their posts", async (t) => {
  const names = Array.from({ length: 6 }, (_, index) => `wordy${index}`);
  const [big, ...devices] = await Promise.all([program(t, "big"), ...names.map((name) => device(t, name))]);
  const to = usersOf(...names, ...Array.from({ length: 26 }, (_, index) => `absent${index}@example.org`));
  /** Tries ever shorter texts, and returns the first that is not refused as too large. */
  const longest = async (length, attempt) => {
    for (; ; length -= 16) {
      const text = "x".repeat(length);
      if (
        await attempt(text).then(
          () => true,
          (thrown) => assert.equal(thrown.code, "content-invalid"),
        )
      )
        return text;
    }
  };
  const key = "k".repeat(128);
  const text = await longest(31_000, (text) => submitApproval(big, to, { key, text, need: 6 }));
  assert.ok(text.length > 29_000 && text.length < 31_000, `${text.length} characters`);
  for (const one of devices) {
    const { approve } = await requestOn(one, big);
    assert.ok((await longest(3_200, (note) => approve({ note }))).length < 3_200);
  }
  assert.equal((await requestApproval(big, to, { key, text, need: 6 })).decisions.length, 6);
  await proves((await shows(devices[0], { status: "approved" })).receipt(), big, { key, text, to, need: 6 });
});

test("an invalid request is refused and leaves its key free, and closing ends every wait", async (t) => {
  const careless = await program(t, "careless");
  const laptop = await device(t, "kim");
  const deep = Array.from({ length: 55 }).reduce((inner) => [inner], 0);
  const team = usersOf("kim", "lee");
  for (const [code, change, to = "user:kim"] of [
    ["invalid-address", {}, "group:a,b"],
    ["invalid-address", {}, []],
    ["invalid-address", {}, Array.from({ length: 33 }, (_, index) => `user:${index}`)],
    ["invalid-address", {}, `user:${"k".repeat(257)}`],
    ["invalid-address", {}, careless.address],
    ["invalid-address", {}, ["user:kim", laptop.address]],
    ["unknown-agent", {}, "agent:nobody"],
    ["invalid-options", { key: undefined }],
    ["content-invalid", { text: "" }],
    ["content-invalid", { text: "x".repeat(33_000) }],
    ["content-invalid", { input: { when: new Date() } }],
    ["content-invalid", { input: deep }],
    ["invalid-options", { need: 2 }, ["user:kim", "user:kim"]],
    ["invalid-options", { need: 0 }],
    ["invalid-options", { need: 2, editable: { total: {} } }, team],
    ["invalid-options", { editable: { other: {} } }],
    ["invalid-options", { editable: new Map([["total", {}]]) }],
    ["invalid-options", { editable: { total: { pattern: "." } } }],
    ["invalid-options", { files: ["quote.pdf"] }],
    ["invalid-options", { expiresAt: 60_000 }],
    ["invalid-options", { expiresAt: new Date(NaN) }],
    ["invalid-options", { timeout: 1 }],
  ])
    await assert.rejects(
      requestApproval(careless, to, { ...ORDER, ...change }),
      { code },
      JSON.stringify([change, to]),
    );
  await assert.rejects(requestApproval(careless, team, { ...ORDER, key: "k".repeat(900) }), /has 900.*SHA-256/);
  await assert.rejects(requestApproval(laptop, "user:kim", ORDER), { code: "invalid-address" });
  assert.deepEqual(await careless.values.list("approvals/"), []);

  const century = { ...ORDER, expiresAt: Date.now() + 100 * 365 * 86_400_000 };
  const waits = [requestApproval(careless, "user:kim", century), approvals(careless).next()];
  const ended = Promise.all(waits.map((wait) => assert.rejects(wait, { name: "ConclaveError" })));
  await submitApproval(careless, "user:kim", century);
  await careless.close();
  await ended;
});
