// Modified askers and devices sign and post whatever they like. The receipt's own tests have the attacks on an outsider.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  approvals,
  findApproval,
  requestApproval,
  submitApproval,
  verifyApproval,
} from "../../target/approvals-package/dist/index.js";
import { listDevices, retireDevice } from "../../target/client-package/dist/app.js";
import { signStatement } from "../../target/approvals-package/dist/statements/statements.js";
import { readFiles } from "../../target/client-package/dist/node.js";
import { approvalContent } from "../../target/approvals-package/dist/statements/rules/format.js";
import { ORDER, parties, requestOn, shows } from "../support/approval_parties.mjs";
import { until } from "../support/until.mjs";

const { program, device } = parties();

const DAY_MS = 86_400_000;
const inDays = (days) => new Date(Date.now() + days * DAY_MS).toISOString();

const sign = (signer, kind, fields) => signStatement(signer, { kind, at: inDays(0), ...fields });
const request = (signer, to, fields) =>
  sign(signer, "request", {
    ...{ ...ORDER, to: [to], need: 1, editable: null, files: [], expiresAt: inDays(1), salt: "A".repeat(22) },
    ...fields,
  });
const decision = (signer, id, fields) =>
  sign(signer, "decision", { request: id, verdict: "approve", edit: null, note: null, ...fields });
const outcome = (signer, id, word, ...decisions) =>
  sign(signer, "outcome", { request: id, outcome: word, decisions: decisions.map(({ hash }) => hash), note: null });

const contentOf = (signed, files = []) =>
  approvalContent(
    signed.map(({ statement }) => statement),
    files,
    { at: Date.now(), after: null },
  );

/** Resolves when the post is certified. */
const post = (author, { address }, ...signed) => author.send(address, contentOf(signed));

/** Resolves when a side has acknowledged, and so has read, all that was posted to it. */
const hasRead = (endpoint, author) =>
  until("the posts to be read", async () => {
    const [theirs, own] = await Promise.all([author.history(endpoint.address), endpoint.history(author.address)]);
    return theirs.total === own.total && (await endpoint.inbox().next()).done;
  });

test("no decision counts that edits a fixed key, is dated late, is too long, or comes from anybody but its signer", async (t) => {
  const shop = await program(t, "shop");
  const stranger = await program(t, "stranger");
  const ann = await device(t, "ann");
  const ben = await device(t, "ben");
  const team = ["user:ann", "user:ben"];
  const order = { ...ORDER, editable: { total: { maximum: 1240 } } };
  await submitApproval(shop, team, order);
  const { id } = await findApproval(shop, order.key);
  const honest = await decision(ann, id);
  const forged = (fields) => ({
    statement: { ...honest.statement, payload: { ...honest.statement.payload, ...fields } },
  });
  for (const fields of [
    { edit: { iban: "mine" } },
    { edit: { total: 1241 } },
    { at: inDays(8) },
    { note: "x".repeat(24_000) },
  ])
    await post(ann, shop, await decision(ann, id, fields));
  await post(ann, shop, forged({ note: "not signed" }));
  await post(ben, shop, honest);
  await post(stranger, shop, honest);
  await post(stranger, shop, await decision(stranger, id));
  for (const author of [ann, ben, stranger]) await hasRead(shop, author);
  assert.equal(await submitApproval(shop, team, order), undefined);
  assert.deepEqual((await findApproval(shop, order.key)).decisions, []);

  // An early time is only her word, and changes nothing.
  await post(ann, shop, await decision(ann, id, { at: inDays(-1) }));
  assert.equal((await requestApproval(shop, team, order)).outcome, "approved");
});

test("the approval of a device that is retired while the team decides does not count, and its user decides again", async (t) => {
  const wary = await program(t, "wary");
  const devices = await Promise.all([["cem", "stolen"], ["cem", "phone"], ["dana"]].map((one) => device(t, ...one)));
  const team = ["user:cem", "user:dana"];
  const order = { ...ORDER, need: 2 };
  const asked = requestApproval(wary, team, order);
  const [stolen, phone, dana] = await Promise.all(devices.map((one) => requestOn(one, wary)));
  const deciders = async () => (await findApproval(wary, order.key)).decisions.map((one) => one.device).join();
  await stolen.approve();
  await until("the thief's decision", async () => (await deciders()) === devices[0].address);
  await retireDevice(devices[1], devices[0].address);
  await dana.approve();
  await until("the lookup", async () => (await deciders()) === devices[2].address);
  assert.equal(await submitApproval(wary, team, order), undefined);

  // An idle device learns of its end at its next call.
  await listDevices(devices[0], undefined, { maxAgeMs: 0 }).catch(() => undefined);
  await shows(devices[0], { status: "unknown" });
  await assert.rejects(stolen.receipt(), { code: "not-found", retryable: false });
  await phone.reject();
  assert.partialDeepStrictEqual(await asked, { outcome: "rejected", decisions: [{ device: devices[1].address }] });
});

test("a device ignores a false outcome, keeps the request that it has read, and shows two outcomes as disputed", async (t) => {
  const liar = await program(t, "liar");
  const friend = await program(t, "friend");
  const eve = await device(t, "eve");
  const files = readFiles([await liar.attach(new File(["3 chairs"], "quote.txt"))]);
  const [other] = readFiles([await liar.attach(new File(["9 chairs"], "quote.txt"))]);
  const named = files.map(({ digest: _digest, key: _key, ...facts }) => facts);
  const asking = await request(liar, "user:eve", { files: named });
  const list = approvals(eve);
  t.after(list.subscribe(() => undefined));
  await liar.send(eve.address, contentOf([asking], files));
  await liar.send(eve.address, contentOf([asking], [{ ...other, ...named[0] }]));
  const no = await decision(eve, asking.hash, { verdict: "reject" });
  const friendly = await decision(friend, asking.hash);
  await post(liar, eve, await outcome(liar, asking.hash, "approved", no), no);
  await post(liar, eve, await outcome(liar, asking.hash, "approved", friendly), friendly);
  await post(liar, eve, await outcome(liar, asking.hash, "expired"));
  await post(friend, eve, await outcome(friend, asking.hash, "withdrawn"));
  for (const author of [liar, friend]) await hasRead(eve, author);
  const [shown, ...more] = (await list.load()).requests;
  assert.deepEqual([shown.status, await (await shown.files[0].blob()).text(), more], ["open", "3 chairs", []]);

  await post(liar, eve, await outcome(liar, asking.hash, "withdrawn"));
  await shows(eve, { status: "withdrawn" });
  await post(liar, eve, await outcome(liar, asking.hash, "rejected", no), no);
  await shows(eve, { status: "disputed" });
});

test("a person is warned of tricks, and sees no request that is for another, passed on, padded, in a group or blocked", async (t) => {
  const sly = await program(t, "sly");
  const third = await program(t, "third");
  const laptop = await device(t, "jo");
  const input = { "a\u200b\u200b": 1, "a\u200b\u200c": 2 };
  await submitApproval(sly, "user:jo", { key: "k", text: "P\u0430y\u202e?", input });
  const second = await request(sly, "user:jo");
  await post(sly, laptop, await request(sly, "user:somebody-else"));
  await post(third, laptop, second);
  await sly.send(laptop.address, [{ type: "text", text: "And sell the house." }, ...contentOf([second])]);
  await post(sly, { address: `group:${laptop.name},${third.name}` }, second);
  await until("all posts", async () => (await laptop.conversations()).reduce((sum, { posts }) => sum + posts, 0) === 5);

  const [shown, ...more] = (await approvals(laptop).load()).requests;
  assert.deepEqual([shown.text, shown.isKnown, more], ["P\u0430y⟨U+202E⟩?", false, []]);
  assert.deepEqual(Object.values(shown.input), [1, 2]);
  assert.match(shown.warnings.join(), /hidden characters.*look like others/);
  assert.deepEqual((await approvals(laptop, { from: [third.address] }).load()).requests, []);
  await laptop.block(sly.address);
  assert.deepEqual((await approvals(laptop).load()).requests, []);
});

test("an asker whose clock steps back still makes a receipt without a warning", async (t) => {
  const shop = await program(t, "stepping-shop");
  const eva = await device(t, "eva");
  await submitApproval(shop, eva.user, ORDER);
  const { id } = await findApproval(shop, ORDER.key);
  t.mock.method(shop, "now", () => Date.now() - 30 * DAY_MS);
  t.mock.method(shop, "checkedNow", async () => shop.now());
  await post(eva, shop, await decision(eva, id));
  const { receipt } = await requestApproval(shop, eva.user, ORDER);
  const options = { registryKey: await shop.registryKey(), expect: { asker: shop.address, to: eva.user } };
  assert.deepEqual((await verifyApproval(await receipt(), options)).warnings, []);
});
