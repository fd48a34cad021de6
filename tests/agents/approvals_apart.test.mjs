// A decision counts without a certificate: when a side is killed, offline, busy or never online with the other.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  approvals,
  findApproval,
  requestApproval,
  startApprovals,
  submitApproval,
  withdrawApproval,
} from "../../target/approvals-package/dist/index.js";
import { helloContent } from "../../target/approvals-package/dist/statements/rules/format.js";
import { readContent } from "../../target/client-package/dist/node.js";
import { leave, ORDER, parties, requestOn, shows } from "../support/approval_parties.mjs";
import { SOON_MS, until } from "../support/until.mjs";

const { program, device, mortalProgram, mortalDevice, ownLink } = parties();

const STORED = { until: "stored" };

/** The kinds of the statements that an endpoint has in uncertified posts. */
const uncertified = (endpoint) =>
  endpoint.state.posts.flatMap(({ content }) => readContent(content).approval?.statement.payload.kind ?? []);

test("a device that is killed as soon as its decision is sent has approved, and gets its receipt at the next visit", async (t) => {
  const shop = await program(t, "shop");
  const laptop = await mortalDevice("dana");
  const asked = requestApproval(shop, "user:dana", ORDER);
  laptop.run(async (endpoint, _, { approvals }) => {
    const list = approvals(endpoint, { from: ["agent:shop"] });
    list.subscribe(() => list.get().requests[0]?.status === "sent" && process.kill(process.pid, "SIGKILL"));
    await (await list.next()).approve();
  });
  assert.equal((await asked).outcome, "approved");
  await laptop.ended;
  await leave(shop);
  assert.ok((await (await shows(await device(t, "dana"), { status: "approved" })).receipt()).size > 0);
});

test("an asker that is killed resumes all its approvals at any call, and asks only once", async (t) => {
  const first = await mortalProgram("mortal");
  const laptop = await device(t, "erin");
  first.run((endpoint, order, { requestApproval }) => requestApproval(endpoint, "user:erin", order), ORDER);
  const request = await requestOn(laptop, { address: "agent:mortal" });
  await first.kill();
  await request.reject({ note: "too dear" });
  await shows(laptop, { status: "sent", decision: { verdict: "reject" } });

  const second = await program(t, "mortal");
  assert.equal(await findApproval(second, "another key"), undefined);
  await shows(laptop, { status: "rejected", decisions: [{ note: "too dear" }] });
  assert.partialDeepStrictEqual(await requestApproval(second, "user:erin", ORDER), { id: request.id, wasStored: true });
  assert.equal((await approvals(laptop).load()).requests.length, 1);
});

test("two sides that are never online together finish one approval after the other", async (t) => {
  await leave(await device(t, "finn"));
  let shop = await program(t, "apart");
  for (const key of ["first", "second", "third"]) {
    await submitApproval(shop, "user:finn", { ...ORDER, key });
    await leave(shop);
    const laptop = await device(t, "finn");
    await (await requestOn(laptop, shop)).approve();
    await leave(laptop);
    shop = await program(t, "apart");
    assert.equal((await requestApproval(shop, "user:finn", { ...ORDER, key })).outcome, "approved");
    assert.ok(uncertified(shop).includes("decision"));
  }
});

test("right after a start without network, a device lists its request and stores its decision", async (t) => {
  const link = await ownLink(t);
  const patient = await program(t, "patient");
  const open = () => device(t, "gita", "laptop", { url: link.url, user: "user:gita" });
  let laptop = await open();
  const asked = requestApproval(patient, "user:gita", ORDER);
  await requestOn(laptop, patient);
  await laptop.close();

  const release = link.hold();
  laptop = await open();
  await (await requestOn(laptop, patient)).approve();
  assert.equal((await approvals(laptop).load()).requests[0].status, "sending");
  await laptop.close();
  release();
  // Opening the store sends the decision. Nothing has to list the requests.
  await open();
  assert.equal((await asked).outcome, "approved");
});

test("a statement counts even if somebody else has acknowledged its message before anything read it", async (t) => {
  let tidy = await program(t, "tidy");
  const boss = await program(t, "boss");
  await submitApproval(tidy, boss.address, ORDER);
  await tidy.close();
  tidy = await program(t, "tidy");
  const acknowledge = async (endpoint) => (await endpoint.inbox({ follow: true }).next()).value.acknowledge();
  await acknowledge(boss);
  await (await requestOn(boss, tidy)).approve();
  await acknowledge(tidy);
  assert.equal((await requestApproval(tidy, boss.address, ORDER)).outcome, "approved");
});

test("an asker that returns reads a rejection behind long posts before it counts a later approval", async (t) => {
  let shop = await program(t, "returning");
  const devices = [await device(t, "hugo", "phone"), await device(t, "hugo", "stolen")];
  await submitApproval(shop, "user:hugo", ORDER);
  const [phone, stolen] = await Promise.all(devices.map((one) => requestOn(one, shop)));
  await leave(shop);
  for (let count = 0; count < 40; count++) await devices[0].send(shop.address, "x".repeat(10_000), STORED);
  await phone.reject();
  await stolen.approve();
  await Promise.all(devices.map(leave));
  shop = await program(t, "returning");
  assert.equal((await requestApproval(shop, "user:hugo", ORDER)).outcome, "rejected");
});

test("a decision that was read stays, also when a block hides its notice", async (t) => {
  const team = ["user:ida", "user:jan"];
  const order = { ...ORDER, need: 2 };
  let shop = await program(t, "blocking");
  const ida = await device(t, "ida");
  const jan = await device(t, "jan");
  await submitApproval(shop, team, order);
  const requests = await Promise.all([ida, jan].map((one) => requestOn(one, shop)));
  await leave(shop);
  await ida.send(shop.address, "ahead", STORED);
  await requests[0].approve();
  await leave(ida);

  shop = await program(t, "blocking");
  await until("her decision", async () => (await findApproval(shop, order.key)).decisions.length === 1);
  await shop.block(ida.address);
  await shop.close();
  shop = await program(t, "blocking");
  assert.ok(!uncertified(shop).includes("decision"));
  await requests[1].approve();
  await until("both decisions", async () => (await findApproval(shop, order.key)).decisions.length === 2);
  assert.equal(await submitApproval(shop, team, order), undefined, "a blocked signer has counted");
  await shop.unblock(ida.address);
  assert.equal((await requestApproval(shop, team, order)).outcome, "approved");
});

test("on a new device, a click counts before the 100 requests ahead of it are certified, and ended ones come in pages", async (t) => {
  const busy = await program(t, "busy");
  const order = (count) => submitApproval(busy, "user:kim", { ...ORDER, key: `order ${count}` });
  for (let count = 0; count < 99; count++) await order(count);
  // A causer has at most 100 open requests, also if they are made side by side. A repeated call needs no room.
  const last = await Promise.allSettled([order(99), order(100), order(0)]);
  assert.deepEqual(
    last.map(({ reason }) => reason?.code),
    [undefined, "resource-exhausted", undefined],
  );
  const list = approvals(await device(t, "kim"), { from: [busy.address] });
  t.after(list.subscribe(() => undefined));
  await until("all requests", () => list.get().requests.length === 100, 3 * SOON_MS);
  const { key, approve } = await list.next();
  const asked = requestApproval(busy, "user:kim", { ...ORDER, key });
  const begin = performance.now();
  await approve();
  assert.partialDeepStrictEqual(await asked, { key: "order 0", outcome: "approved" });
  const ahead = uncertified(busy).filter((kind) => kind === "request").length;
  t.diagnostic(`the click counted after ${Math.round(performance.now() - begin)} ms, behind ${ahead} requests`);
  assert.ok(ahead > 0 && uncertified(busy).includes("decision"));

  for (let count = 1; count <= 50; count++) await withdrawApproval(busy, `order ${count}`);
  const open = () => list.get().requests.filter(({ status }) => status === "open").length;
  await until("the outcomes", () => open() === 49 && list.get().hasOlder, 3 * SOON_MS);
  assert.equal(list.get().requests.length, 99);
  await list.get().loadOlder();
  assert.deepEqual([list.get().requests.length, list.get().hasOlder], [100, false]);
});

test("an asker that is offline withdraws a request without waiting for its conversations", async (t) => {
  const link = await ownLink(t);
  const lines = [];
  const shop = await program(t, "cut-off", { url: link.url, logger: { info: (line) => lines.push(line) } });
  await submitApproval(shop, (await program(t, "far-away")).address, ORDER);
  await link.stop();
  await until("it is offline", () => shop.state.connection.state === "offline");
  assert.equal((await withdrawApproval(shop, ORDER.key)).outcome, "withdrawn");
  assert.match(lines.join("\n"), /not read before an outcome .*the endpoint is offline/);
});

test("`settled` waits for a decision that is still being signed", async (t) => {
  const asker = await program(t, "hasty");
  const result = requestApproval(asker, "user:hal", ORDER);
  const laptop = await device(t, "hal");
  const request = await requestOn(laptop, asker);
  await laptop.settled({ quietMs: 0 });
  const sign = laptop.signatures.signStatement.bind(laptop.signatures);
  const mayBeSigned = Promise.withResolvers();
  t.mock.method(laptop.signatures, "signStatement", (json) => mayBeSigned.promise.then(() => sign(json)));
  const approved = request.approve();
  const left = leave(laptop);
  // By the end of this lookup, a `settled` that overlooks the decision has closed the endpoint.
  await laptop.isRegistered("agent:nobody");
  mayBeSigned.resolve();
  await Promise.all([approved, left]);
  assert.equal((await result).outcome, "approved");
});

test("a device that only decides neither looks up nor stores a stranger who writes to it", async (t) => {
  const laptop = await device(t, "lena");
  t.after(approvals(laptop, { from: ["agent:shop"] }).subscribe(() => undefined));
  const lookUp = t.mock.method(laptop.userRegistry, "lookUp");
  const stranger = await device(t, "mallory");
  await stranger.send(laptop.address, helloContent(Date.now()));
  await until("the hello is handled", async () => {
    const isThere = (await laptop.conversations()).some(({ posts }) => posts > 0);
    return isThere && (await laptop.inbox().next()).done;
  });
  await laptop.settled({ quietMs: 0 });
  assert.equal(lookUp.mock.callCount(), 0);
  assert.doesNotMatch(JSON.stringify(await laptop.values.list("users/")), /mallory/);
});

test("an asker with an open request looks up no stranger who writes to it, but finds the addressee's first device after a restart", async (t) => {
  const link = await ownLink(t);
  const first = await program(t, "wary", { url: link.url });
  await submitApproval(first, "user:nora", ORDER);
  await leave(first);
  const shop = await program(t, "wary", { url: link.url });
  startApprovals(shop);
  const stranger = await device(t, "oscar");
  await shop.settled({ quietMs: 0 });
  const lookups = () => link.calls.filter((call) => call.includes("Lookup"));
  const before = lookups();
  await stranger.send(shop.address, helloContent(Date.now()));
  await until("the hello is handled", async () => {
    const isThere = (await shop.conversations()).some(({ posts }) => posts > 0);
    return isThere && (await shop.inbox().next()).done;
  });
  await shop.settled({ quietMs: 0 });
  assert.deepEqual(lookups(), before);
  assert.doesNotMatch(JSON.stringify(await shop.values.list("users/")), /oscar/);
  await requestOn(await device(t, "nora"), shop);
  assert.ok(lookups().length > before.length);
});
