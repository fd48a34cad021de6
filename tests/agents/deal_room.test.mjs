// Tests the witnesses of examples/deal-room against a dishonest member and a stolen device, and checks what support
// is told, without a browser.

import assert from "node:assert/strict";
import { registerHooks } from "node:module";
import path from "node:path";
import { after, before, test } from "node:test";
import { pathToFileURL } from "node:url";
import { conversation, retireDevice } from "../../target/client-package/dist/app.js";
import { Endpoint, withContext } from "../../target/client-package/dist/node.js";
import { checkExport, fileWarnings } from "../../target/client-package/dist/verify.js";
import { ENTRY_POINTS } from "../../www/build/entry_points.mjs";
import { AgentObjects } from "../support/agent_objects.mjs";
import { temporaryFolder } from "../support/deployment.mjs";
import { Liar } from "../support/liar.mjs";
import { DEFAULT_DEADLINE_MS, until } from "../support/until.mjs";

// The example imports the package by name.
const app = pathToFileURL(new Map(ENTRY_POINTS).get("@conclave/client/app")).href;
registerHooks({ resolve: (name, context, next) => next(name === "@conclave/client/app" ? app : name, context) });
const { describeConversation, describePost, describeUnrecorded } = await import(
  "../../examples/deal-room/rules/statements.ts"
);

const VARIABLES = {
  STAND_IN_LOGIN: "local",
  CONCLAVE_IDENTIFIER: "deals.example.org",
  CONCLAVE_REGISTRY_POLICY: "token",
};

const objects = new AgentObjects();
const folder = temporaryFolder();
before(async () => {
  await objects.listen();
  await objects.start(VARIABLES, "tests/agents/deal_room_worker.js", ["Recorder", "Witness"]);
});
after(() => objects.stop().finally(() => folder.remove()));

const eventually = (what, probe) => until(what, probe, 2 * DEFAULT_DEADLINE_MS, 250);
const loginOf = (user) => ({ cookie: `user=${user}@example.org` });
const call = (user, target, init) => fetch(`${objects.url}/api/deals${target}`, { headers: loginOf(user), ...init });
const callWitnesses = async (id, method) => assert.ok((await fetch(`${objects.url}/witnesses/${id}/${method}`)).ok);
const agreementsIn = (id) => objects.log.split(`Agreement in deal ${id}`).length - 1;
const deviceOf = (user) => ({
  url: `${objects.url}/conclave`,
  headers: loginOf(user),
  store: path.join(folder.path, crypto.randomUUID()),
});

/** Creates a deal between Ann and Ben, and waits until Ben's first offer is certified. */
async function begin(t) {
  const body = new URLSearchParams({ title: "A house", partner: "ben@example.org" });
  const { id } = await (await call("ann", "", { method: "POST", body })).json();
  // All witnesses share one isolate's memory. Pausing fails if the test has deleted the deal.
  t.after(() => fetch(`${objects.url}/witnesses/${id}/pause`));
  const ann = await Endpoint.open(deviceOf("ann"));
  t.after(() => ann.close());
  const ben = await Liar.open(t, deviceOf("ben"));
  const groupOf = ({ name }) => `group:deal-${id}-a,deal-${id}-b,${[name, ben.endpoint.name].map(String).sort()}`;
  const offer = await ben.endpoint.send(groupOf(ann), "I offer 5 million");
  const registryKey = await ann.registryKey();
  const readDeal = async () => (await call("support", `/${id}/visit`, { method: "POST" })).json();
  const readNotes = async () => (await call("support", `/${id}/notes/0`)).json();

  /** Waits until `count` posts of the first conversation are certified and in a record. Returns its reports. */
  async function recorded(count) {
    await eventually(
      `post ${count}`,
      async () => (await readNotes()).notes.filter((one) => one.certifiedAt && one.device).length >= count,
    );
    // Pausing hands over the pending record, which would otherwise take several seconds.
    for (const method of ["pause", "start"]) await callWitnesses(id, method);
    return readReports();
  }

  async function readReports() {
    const records = (await readDeal()).records.filter((one) => one.address === groupOf(ann));
    const key = registryKey;
    return Promise.all(
      records.map(async (one) => checkExport(await (await call("ann", `/${id}/${one.path}`)).blob(), { key })),
    );
  }

  /** Returns the text that support sees for each post of a report, then for each post in no record, then in general. */
  async function describe({ messages, result: { posts } }) {
    const { live } = await readDeal();
    const { notes, awaited } = await readNotes();
    const byHash = new Map(notes.map((note) => [note.hash, note]));
    const facts = { ...live.conversations[0], users: live.users, posts, notes: byHash, awaited, retiredAt: new Map() };
    const join = (...items) => items.map((item) => item.text ?? item).join(" ");
    const unrecorded = notes.filter(({ hash }) => !posts.some((post) => post.hash === hash));
    return [
      ...messages.map(({ parts, marks }, index) => join(...parts, ...marks, ...describePost(facts, posts[index].hash))),
      ...unrecorded
        .map((note) => describeUnrecorded(facts, note))
        .map(({ parts, statements }) => join(...parts, ...statements)),
      join(...describeConversation(facts)),
    ];
  }
  const pageAfter = async (count) => describe((await recorded(count)).at(-1));
  return { id, ann, ben, offer, groupOf, address: groupOf(ann), readDeal, readNotes, recorded, describe, pageAfter };
}

const answer = (text, { hash }) => withContext(text, { at: Date.now(), after: hash });

test("the support page notes that a Yes was written without seeing an earlier correction", async (t) => {
  const { id, ann, ben, offer, address, pageAfter } = await begin(t);
  await ben.endpoint.send(address, "Correction: 3 million");
  await ann.send(address, answer("I accept", offer));
  assert.match((await pageAfter(3))[2], /^I accept Written without seeing message 2/);
  assert.equal(agreementsIn(id), 0);
});

test("the support page keeps an offer that its author replaced, and marks the Yes that answered it", async (t) => {
  const { ann, ben, address, pageAfter } = await begin(t);
  const [offer] = await ben.announce(address, ["Make it 6 million"]);
  const view = conversation(ann, address);
  await until("the offer", async () => (await view.load()).rows.length === 2);
  await view.send("Yes", { shown: view.get().rows });
  await until("the Yes", async () => (await ann.history(address)).total === 2);
  await ben.certify(address, [{ ...offer, content: "Make it 3 million" }]);
  const [, yes, replacement, announced] = await pageAfter(3);
  assert.match(yes, /Yes .*not (appear above it )?in this file/);
  assert.match(replacement, /3 million .*first announced a different text/);
  assert.match(announced, /6 million Received \d.* The author replaced this with message 3/);
});

test("a witness that catches up on an offer and its replacement keeps both, with their receive times", async (t) => {
  const { id, ann, ben, address, readNotes, recorded, pageAfter } = await begin(t);
  await recorded(1);
  await callWitnesses(id, "pause");
  const [offer] = await ben.announce(address, ["Make it 6 million"]);
  await ben.certify(address, [{ ...offer, content: "Make it 3 million" }]);
  await until("the replacement", () => ann.state.posts.some(({ stage }) => stage === "proposed"));
  await callWitnesses(id, "start");
  assert.match((await pageAfter(2))[2], /6 million.*replaced this with message 2/);
  const { notes } = await readNotes();
  assert.deepEqual(
    notes.map(({ receivedAt }) => receivedAt),
    await ann.receivedAt(
      address,
      notes.map(({ hash }) => hash),
    ),
  );
});

test("the support page names an author who never signs, and warns about an uncertified Yes", async (t) => {
  const { ann, ben, offer, address, readNotes, recorded, describe } = await begin(t);
  const [report] = await recorded(1);
  await ben.proposeUnsigned(address, "Correction: 3 million");
  await ann.send(address, answer("Yes", offer), { until: "stored" });
  await eventually("both posts", async () => (await readNotes()).notes.length === 3);
  const [, correction, yes, general] = await describe(report);
  assert.match(correction, /3 million .*Not certified/);
  assert.match(yes, /^Yes .*do not read it as an answer/);
  assert.match(general, /waiting for ben@example.org to sign a post since \d/);
});

/**
 * Simulates an "I accept" from a stolen device. A thief's client would keep running after the device is retired, but
 * ours stops. The device therefore posts before `owner` retires it, and the witnesses read the post afterwards.
 */
async function acceptAsThief({ id, ben, offer, groupOf }, device, owner, hasLeft) {
  await callWitnesses(id, "pause");
  const { hash } = await device.send(groupOf(device), answer("I accept", offer), { until: "stored" });
  const isSigned = () =>
    ben.endpoint.state.posts.some((one) => one.hash === hash && one.signedBy.includes(device.address));
  await eventually("the thief's post to leave", hasLeft ?? isSigned);
  await retireDevice(owner, device.address);
  await callWitnesses(id, "start");
}

test("a retired device's acceptance is never acted on, and does not spoil the earlier post", async (t) => {
  const deal = await begin(t);
  await deal.recorded(1);
  await using phone = await Endpoint.open(deviceOf("ann"));
  await acceptAsThief(deal, deal.ann, phone);
  const [record] = await deal.recorded(2);
  assert.deepEqual(
    record.messages.map(({ marks }) => marks.map(({ kind }) => kind)),
    [[], ["inactive-signer"]],
  );
  assert.deepEqual([agreementsIn(deal.id), (await deal.readDeal()).agreement], [0, undefined]);
});

test("an offer whose author retires her device on seeing the acceptance still makes an agreement", async (t) => {
  const { id, ann, ben, offer, address, readDeal, recorded } = await begin(t);
  const counter = await ann.send(address, answer("Make it 6 million", offer));
  await recorded(2);
  await callWitnesses(id, "pause");
  const { hash } = await ben.endpoint.send(address, answer("I accept", counter), { until: "stored" });
  await until("the acceptance", () => ann.state.posts.some((post) => post.hash === hash));
  await using phone = await Endpoint.open(deviceOf("ann"));
  await retireDevice(phone, ann.address);
  await callWitnesses(id, "start");
  const [record] = await recorded(3);
  assert.deepEqual(
    [fileWarnings(record), (await readDeal()).agreement],
    [[], { offer: counter.hash, acceptance: hash }],
  );
});

test("a retired device cannot start or replace a deal's conversation, and its posts are marked", async (t) => {
  const deal = await begin(t);
  const { ann: laptop, address, groupOf, readDeal, pageAfter } = deal;
  await using phone = await Endpoint.open(deviceOf("ann"));
  let hasInvited = false;
  const noting = (url, init) => fetch(url, init).finally(() => (hasInvited ||= url.endsWith("/Publish")));
  await using tablet = await Endpoint.open({ ...deviceOf("ann"), fetch: noting });
  await deal.recorded(1);

  // Wait only for the invitations, because the post itself may never be sent: if the witnesses have the two lowest ids,
  // only they can create the group's secret (decision 0023).
  await acceptAsThief(deal, tablet, phone, () => hasInvited);
  await phone.send(groupOf(phone), "My bag was stolen");
  await eventually("her new conversation", async () => (await readDeal()).live.current === groupOf(phone));
  assert.deepEqual(
    (await readDeal()).live.conversations.map((one) => one.address),
    [address, groupOf(phone)],
  );

  await acceptAsThief(deal, laptop, phone);
  assert.match((await pageAfter(2))[1], /^I accept The device .* was retired .* The device was already retired/);
  assert.equal((await readDeal()).live.current, groupOf(phone));
});

test("a deal has one agreement, and once it is closed, support cannot wake a witness to certify more", async (t) => {
  const { id, ann, ben, offer, address, readDeal, readNotes, recorded } = await begin(t);
  await ann.send(address, answer("Thanks", offer));
  const { hash } = await ann.send(address, answer("I accept", offer));
  await recorded(3);
  await ben.endpoint.send(address, answer("I accept", { hash }));
  await recorded(4);
  assert.deepEqual([agreementsIn(id), (await readDeal()).agreement], [1, { offer: offer.hash, acceptance: hash }]);

  assert.ok((await call("support", `/${id}/close`, { method: "POST" })).ok);
  await callWitnesses(id, "forbidWaking");
  assert.equal((await readNotes()).notes.length, 4);
  assert.equal((await call("support", `/${id}/quotas/0`, { method: "POST" })).status, 404);
});

test("while `onAgreement` fails, it is retried with the same offer, and support can delete the deal", async (t) => {
  const { id, ann, ben, offer, address, groupOf, readDeal } = await begin(t);
  await callWitnesses(id, "failAgreements");
  await ann.send(address, answer("I accept", offer));
  await eventually("the first attempt", () => agreementsIn(id) > 0);

  await using phone = await Endpoint.open(deviceOf("ann"));
  const second = await phone.send(groupOf(phone), "I offer 4 million");
  await ben.endpoint.send(groupOf(phone), answer("I accept", second));
  const key = await ann.registryKey();
  await eventually("the second acceptance's record", async () => {
    const record = (await readDeal()).records.find((one) => one.address === groupOf(phone));
    const file = record && (await (await call("ann", `/${id}/${record.path}`)).blob());
    return file && (await checkExport(file, { key })).messages.length === 2;
  });

  assert.equal((await call("support", `/${id}`, { method: "DELETE" })).status, 200);
  assert.ok(!objects.log.includes(`the offer ${second.hash} was accepted`));
});
