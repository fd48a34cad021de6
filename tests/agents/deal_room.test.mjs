// Tests the witnesses of examples/deal-room against a dishonest member and a stolen device, and checks the support page
// without a browser.

import assert from "node:assert/strict";
import path from "node:path";
import { after, before, test } from "node:test";
import { conversation, retireDevice } from "../../target/client-package/dist/app.js";
import { Endpoint, withContext } from "../../target/client-package/dist/node.js";
import { checkExport } from "../../target/client-package/dist/verify.js";
import { AgentObjects } from "../support/agent_objects.mjs";
import { temporaryFolder } from "../support/deployment.mjs";
import { Liar } from "../support/liar.mjs";
import { cardTexts, supportHtml } from "../support/support_page.mjs";
import { DEFAULT_DEADLINE_MS, until } from "../support/until.mjs";

const VARIABLES = {
  STAND_IN_LOGIN: "local",
  CONCLAVE_IDENTIFIER: "deals.example.org",
  CONCLAVE_REGISTRY_POLICY: "token",
};

const objects = new AgentObjects();
const folder = temporaryFolder();
before(async () => {
  await objects.listen();
  await objects.start(VARIABLES, "tests/agents/deal_room_worker.js", "Witness");
});
after(() => objects.stop().finally(() => folder.remove()));

const eventually = (what, probe) => until(what, probe, 2 * DEFAULT_DEADLINE_MS, 250);
const loginOf = (user) => ({ cookie: `user=${user}@example.org` });
const call = (user, target, init) => fetch(`${objects.url}/api/deals${target}`, { headers: loginOf(user), ...init });
const callWitnesses = async (id, method) => assert.ok((await fetch(`${objects.url}/witnesses/${id}/${method}`)).ok);
const deviceOf = (user) => ({
  url: `${objects.url}/conclave`,
  headers: loginOf(user),
  store: path.join(folder.path, crypto.randomUUID()),
});

/** Creates a deal between Ann and Ben, and waits until Ben's first offer is certified. */
async function begin(t) {
  const body = JSON.stringify({ title: "A house", partner: "ben@example.org" });
  const { id } = await (await call("ann", "", { method: "POST", body })).json();
  const ann = await Endpoint.open(deviceOf("ann"));
  t.after(() => ann.close());
  const ben = await Liar.open(t, deviceOf("ben"));
  const groupOf = ({ name }) => `group:deal-${id}-a,deal-${id}-b,${[name, ben.endpoint.name].map(String).sort()}`;
  const offer = await ben.endpoint.send(groupOf(ann), "I offer 5 million");
  const read = async (target) => (await call("support", `/${id}/${target}`)).json();

  /** Renders the support page for the first conversation repeatedly until its HTML matches `pattern`. */
  const pageWith = (pattern) =>
    eventually(`${pattern} on support's page`, async () => {
      const { users, conversations } = await read("record");
      const notes = await read("notes/1");
      const report = notes.hasFile
        ? await checkExport(await (await call("support", `/${id}/files/1`)).blob())
        : undefined;
      const html = supportHtml({ ...notes, report, users, devices: conversations[0].devices });
      return pattern.test(html) && html;
    });
  return { id, ann, ben, offer, groupOf, address: groupOf(ann), read, pageWith };
}

test("the support page notes that a Yes was written without seeing an earlier correction", async (t) => {
  const { ann, ben, offer, address, pageWith } = await begin(t);
  await ben.endpoint.send(address, "Correction: 3 million");
  await ann.send(address, withContext("Yes", { at: Date.now(), after: offer.hash }));
  assert.match(cardTexts(await pageWith(/>Yes<.*<\/ol>/))[2], /Yes Note: Written without seeing message 2/);
});

test("the support page keeps an offer that its author replaced, and marks the Yes that answered it", async (t) => {
  const { ann, ben, address, pageWith } = await begin(t);
  const [offer] = await ben.announce(address, ["Make it 6 million"]);
  const view = conversation(ann, address);
  await until("the offer", async () => (await view.load()).rows.length === 2);
  await view.send("Yes", { shown: view.get().rows });
  await pageWith(/>Yes<.*<\/ol>/);
  await ben.certify(address, [{ ...offer, content: "Make it 3 million" }]);
  const [, yes, replacement, announced] = cardTexts(await pageWith(/3 million.*<\/ol>/));
  assert.match(yes, /Yes .*not (appear above it )?in this file/);
  assert.match(replacement, /3 million .*first announced a different text/);
  assert.match(announced, /Received \d.* 6 million The author replaced this with message 3/);
});

test("a witness that catches up on an offer and its replacement keeps both, with their receive times", async (t) => {
  const { id, ann, ben, address, read, pageWith } = await begin(t);
  await pageWith(/5 million.*<\/ol>/);
  // Closing the deal pauses the witnesses until the support page requests their records.
  await call("support", `/${id}/close`, { method: "POST" });
  const [offer] = await ben.announce(address, ["Make it 6 million"]);
  await ben.certify(address, [{ ...offer, content: "Make it 3 million" }]);
  await until("the replacement", () => ann.state.posts.some(({ stage }) => stage === "proposed"));
  await pageWith(/6 million.*replaced this with message 2/);
  const { notes } = await read("notes/1");
  assert.deepEqual(
    notes.map(({ receivedAt }) => receivedAt),
    await ann.receivedAt(
      address,
      notes.map(({ hash }) => hash),
    ),
  );
});

test("the support page names an author who never signs, and warns about an uncertified Yes", async (t) => {
  const { ann, ben, offer, address, pageWith } = await begin(t);
  await ben.proposeUnsigned(address, "Correction: 3 million");
  await ann.send(address, withContext("Yes", { at: Date.now(), after: offer.hash }), { until: "stored" });
  const html = await pageWith(/waiting for ben@example.org to sign a post since \d.*>Yes</);
  assert.match(html, /3 million.*Only announced by ann@example.org.*>Yes<.*do not read it as an answer/);
});

test("a retired device cannot start or replace a deal's conversation, and its posts are marked", async (t) => {
  const { id, ann: laptop, ben, address, groupOf, read, pageWith } = await begin(t);
  await pageWith(/5 million.*<\/ol>/);
  await using phone = await Endpoint.open(deviceOf("ann"));
  let hasInvited = false;
  const noting = (url, init) => fetch(url, init).finally(() => (hasInvited ||= url.endsWith("/Publish")));
  await using tablet = await Endpoint.open({ ...deviceOf("ann"), fetch: noting });
  // Simulates a post from a stolen device. A thief's client would keep running after the device is retired, but ours
  // stops. The device therefore posts before it is retired, and the witnesses read the post afterwards.
  async function postAsThief(device, what, hasLeft) {
    await callWitnesses(id, "pause");
    const sent = await device.send(groupOf(device), "I accept", { until: "stored" });
    await eventually(what, () => hasLeft(sent));
    await retireDevice(phone, device.address);
    await callWitnesses(id, "start");
  }

  // Wait only for the invitations, because the post itself may never be sent: if the witnesses have the two lowest ids,
  // only they can create the group's secret (decision 0023).
  await postAsThief(tablet, "the thief's invitations", () => hasInvited);
  await phone.send(groupOf(phone), "My bag was stolen");
  await eventually("her new conversation", async () => (await read("record")).current === groupOf(phone));
  assert.deepEqual(
    (await read("record")).conversations.map((one) => one.address),
    [address, groupOf(phone)],
  );

  await postAsThief(laptop, "the thief's signature", ({ hash }) =>
    ben.endpoint.state.posts.some((post) => post.hash === hash && post.signedBy.includes(laptop.address)),
  );
  await eventually("the witness's judgement", async () => {
    const [, stolen] = (await read("notes/1")).notes;
    return stolen?.certifiedAt && stolen.device;
  });
  assert.match(cardTexts(await pageWith(/I accept.*<\/ol>/))[1], /^2. ann@example.org's retired device/);
  assert.equal((await read("record")).current, groupOf(phone));
});

test("downloads are limited to one export at a time per user, so one user cannot block another", {
  timeout: 4 * DEFAULT_DEADLINE_MS,
}, async (t) => {
  const { id, pageWith } = await begin(t);
  await pageWith(/5 million.*<\/ol>/);
  const download = (user) => call(user, `/${id}/exports/1`).then((answer) => answer.blob().then(() => answer.status));
  await callWitnesses(id, "holdExports");
  // Start two downloads per user. Once one is rejected by the rate limit, the other is known to be running.
  const bens = [download("ben"), download("ben")];
  await Promise.race(bens);
  const anns = [download("ann"), download("ann")];
  await Promise.race(anns);
  await callWitnesses(id, "releaseExports");
  for (const pair of [bens, anns]) assert.deepEqual(new Set(await Promise.all(pair)), new Set([200, 429]));
  assert.equal(await download("ben"), 200);
});
