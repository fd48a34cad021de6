// Runs the packed release, with its default settings and the current chat template, on the data of each release, as
// recorded by `make_fixture.mjs`. This file also rehearses the next upgrade: it records a fixture from the current
// build, and opens it with the client of a simulated next release. The last suite follows the changelog's upgrade steps
// for an app from 0.8.0.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { after, before, describe, test } from "node:test";
import { connect } from "../support/clients.mjs";
import { temporaryFolder } from "../support/deployment.mjs";
import * as envelopes from "../support/envelopes.mjs";
import { Child, Member, send, takeMessage, texts } from "../support/machine.mjs";
import { writeNextRelease } from "../support/next_release.mjs";
import { UserMachine, waitForExit, waitUntilReady } from "../support/release.mjs";
import { FIXTURES, NAMES, TRANSFER, blocked, exported, extract, hashes, observe, readDraft } from "./fixture.mjs";
import { ASSISTANT, BUYER, Starter, USER, approve, greet, requestOrder, shown } from "./starter_fixture.mjs";

const folder = temporaryFolder();
after(folder.remove);

const installPackages = (user) => user.unpack("conclave", "@conclave/client");

/** What the oldest fixtures do not contain. Every other fixture has all of it. */
const LACKING = {
  "0.7.0.tar.br": ["excerpt", "orders", "transfer"],
  "0.8.0.tar.br": ["orders", "transfer"],
};

const released = fs.globSync("*.tar.br", { cwd: FIXTURES }).map((name) => ({
  versions: `from ${path.basename(name, ".tar.br")}`,
  fixture: path.join(FIXTURES, name),
  lacks: LACKING[name],
  install: installPackages,
  draft: "Dear Bob",
}));

const rehearsal = {
  versions: "to a simulated next release",
  fixture: path.join(folder.path, "this-build.tar.br"),
  install: (user) => writeNextRelease(user.unpack("conclave").file("node_modules/@conclave/client")),
  draft: { words: ["Dear", "Bob"] },
};

const RECORDER = path.join(import.meta.dirname, "make_fixture.mjs");
before(() => waitForExit(new Child([process.execPath, RECORDER, rehearsal.fixture], {})));

/** Extracts a fixture's starter app, makes it the working directory, and returns what it is expected to contain. */
function extractStarter(fixture, user) {
  extract(fixture, user);
  user.folder = user.file("starter");
  return JSON.parse(user.read("expected.json"));
}

/** The installed chat template. */
const TEMPLATE = "node_modules/conclave/init/templates/chat";

/** Has the user of `device` order a lamp. */
async function orderLamp(device) {
  await requestOrder(device, "a lamp");
  assert.match(await approve(device), /^Done\W+Order a lamp/);
}

/** Checks that the user's only order is the lamp, and that erasing the user deletes it. */
async function assertErasesOrder(starter) {
  assert.deepEqual(
    (await starter.orders(USER)).map(({ description }) => description),
    ["Order a lamp"],
  );
  await starter.command("operate", "erase-user", USER, "--yes");
  assert.deepEqual(await starter.orders(USER), []);
}

/** Checks that the buyer has the recorded order and its receipt, and can approve the proposal that was left open. */
async function assertKeepsOrders(starter, { orders }) {
  assert.match(orders[0].receipt, /Order a pizza/);
  assert.deepEqual(await starter.orders(BUYER), orders);
  const device = await starter.device("buyer.sqlite", BUYER);
  assert.match(await approve(device), /^Done\W+Order a salad/);
  await device.close();
  const [added, ...earlier] = await starter.orders(BUYER);
  assert.match(added.receipt, /Order a salad/);
  assert.deepEqual(earlier, orders);
}

for (const { versions, fixture, lacks = [], install, draft } of [...released, rehearsal]) {
  const isReleased = fixture !== rehearsal.fixture;

  describe(`an upgrade ${versions}`, () => {
    const user = new UserMachine();
    let url;
    let expected;

    before(async () => {
      install(user);
      user.write("member.mjs", fs.readFileSync(new URL("../support/member.mjs", import.meta.url)));
      extract(fixture, user);
      expected = JSON.parse(user.read("expected.json"));
      user.write("key.json", JSON.stringify(expected.registryKey));
      url = await waitUntilReady(user.start(["dev", "--state", "state"]));
    });
    after(() => user.stop());

    const open = (name, store) =>
      user.spawn([process.execPath, "member.mjs", JSON.stringify({ url, name, store, confirmAddress: true })], Member);
    const verify = (code, text) => {
      user.write("history.jsonl", text);
      return user.run(code, "verify", "history.jsonl", "--key", "key.json");
    };

    test("preserves envelopes and their ids, names, the Registry key, shards and the Router instance", async () => {
      assert.deepEqual(await observe(url, expected.topics), expected.observed);
      const { shards, routerInstance } = JSON.parse(await user.run(0, "operate", "status", "--json", "--url", url));
      assert.deepEqual([shards, routerInstance], [expected.shards, expected.routerInstance]);
      await assert.rejects(open("alice", "impostor.sqlite").opened, { code: "name-taken" });
    });

    // API-222
    test("a republished old envelope is deduplicated, and a new envelope gets a higher sequence id", async () => {
      const group = Buffer.from(expected.topics[0], "hex").subarray(1);
      await connect(url).publish.publish({
        envelopes: ["message", "new"].map((text) => envelopes.groupMessage(group, text)),
      });
      const { stored } = await observe(url, expected.topics.slice(0, 1));
      assert.deepEqual(stored.slice(0, -1), expected.observed.stored.slice(0, 2));
      assert.ok(expected.observed.stored.every(({ id }) => BigInt(id) < BigInt(stored.at(-1).id)));
    });

    test("agents keep their history, values, unread message and pending post, and can still talk", async () => {
      const [alice, bob, carol] = NAMES.map((name) => open(name, `${name}.sqlite`));
      await Promise.all([alice.opened, bob.opened, carol.opened]);
      assert.deepEqual(await alice.run(readDraft), draft);
      assert.deepEqual([await bob.run(takeMessage), await bob.run(takeMessage)], ["unread", "on its way"]);
      await bob.run(send, ["agent:alice", "after the upgrade"]);
      assert.equal(await alice.run(takeMessage), "after the upgrade");
      assert.deepEqual((await alice.run(hashes, "agent:bob")).slice(0, -2), expected.hashes);
      await carol.run(send, ["group:alice,bob", "to all again"]);
      assert.deepEqual(await carol.run(texts, "group:alice,bob"), ["to all", "to all again"]);
      await verify(6, await alice.run(exported, "agent:bob"));
      await carol.close();
    });

    if (!lacks.includes("transfer"))
      test("a block is kept, and a transfer file brings back its agent, history and block", async () => {
        const carol = open("carol", "carol.sqlite");
        await carol.opened;
        assert.deepEqual(await carol.run(blocked), ["agent:mallory"]);
        const transferIn = async (_, { file, passphrase, url }, { Endpoint }) => {
          const bytes = process.getBuiltinModule("node:fs").readFileSync(file);
          await (
            await Endpoint.transferIn(bytes, passphrase, { url, store: "dave.sqlite", confirmAddress: true })
          ).close();
        };
        await carol.run(transferIn, { ...TRANSFER, url });
        const dave = open("dave", "dave.sqlite");
        await dave.opened;
        assert.deepEqual(await dave.run(hashes, "agent:carol"), expected.transferred);
        assert.deepEqual(await dave.run(blocked), ["agent:mallory"]);
        await dave.run(send, ["agent:carol", "after the move"]);
        assert.deepEqual(await carol.run(texts, "agent:dave"), ["before the move", "after the move"]);
      });

    test("an old export still verifies, but as possibly incomplete because no other member confirmed it", async () => {
      assert.match(await verify(6, expected.exported), /according to alice only/);
      // An export that has no signed confirmation of where it ends also has no date, which causes a warning.
      assert.match(await verify(5, expected.bare), /No one has signed to confirm where this file ends/);
    });

    if (!lacks.includes("excerpt")) test("an old excerpt is still valid", () => verify(6, expected.excerpt));
  });

  describe(`the current template on the starter's data, after an upgrade ${versions}`, () => {
    const user = new UserMachine();
    const starter = new Starter(user);
    let expected, device;

    before(async () => {
      expected = extractStarter(fixture, user);
      install(user);
      fs.rmSync(user.file("worker"), { recursive: true });
      fs.cpSync(user.file(`${TEMPLATE}/worker`), user.file("worker"), { recursive: true });
      await starter.start();
      device = await starter.device();
    });
    after(() => user.stop());

    test("the device keeps its address, values, conversation and idempotency keys", async () => {
      assert.equal(await device.run(({ address }) => address), expected.address);
      assert.deepEqual(await device.run(readDraft), draft);
      assert.deepEqual(await device.run(greet, ASSISTANT), expected.greeting);
      assert.deepEqual(await device.run(shown, ASSISTANT), expected.rows);
    });

    // The fixture omits the device's file cache, so the download has to come from the backend.
    test("the backend still serves the uploaded file", async () => {
      const download = async (endpoint, address, { conversation }) => {
        const { rows } = await conversation(endpoint, address).load();
        const [file] = rows.flatMap(({ files }) => files);
        return (await endpoint.download(file)).text();
      };
      assert.equal(await device.run(download, ASSISTANT), "Three chairs");
    });

    test("the unread reply is delivered, and the assistant answers a new post without repeating old ones", async () => {
      assert.equal(await device.run(takeMessage), expected.rows.at(-1).text);
      await device.run(send, [ASSISTANT, "Upgraded"]);
      const reply = await device.run(takeMessage);
      assert.match(reply, /your word/);
      const added = (await device.run(shown, ASSISTANT)).slice(expected.rows.length).map(({ text }) => text);
      assert.deepEqual(added, ["Upgraded", reply]);
    });

    if (isReleased) test("the user can place a new order", () => orderLamp(device));

    if (!lacks.includes("orders"))
      test("an order keeps its receipt, and an open proposal can be approved", () =>
        assertKeepsOrders(starter, expected));

    test("a backup made before the upgrade can be restored", async () => {
      const devices = async () =>
        JSON.stringify(await starter.command("operate", "devices", `user:${USER}`)).match(/u-\w+/g);
      const before = await devices();
      await (await starter.device("later.sqlite")).close();
      assert.notDeepEqual(await devices(), before);
      await device.close();
      await starter.command("operate", "restore", "backup", "--yes", "--replace-registry");
      assert.deepEqual(await devices(), before);
    });

    if (isReleased) test("erasing the user deletes the new order", () => assertErasesOrder(starter));
  });
}

describe("the starter of 0.8.0, changed only by the changelog's upgrade steps", () => {
  /** The files in `worker/` that the steps for adopting `Approvals` copy from the template, and those they delete. */
  const COPIED = ["action.ts", "wording.ts", "assistant.ts", "order_routes.ts", "placement.ts", "email.ts"];
  const DELETED = ["order_posts.ts", "order_store.ts", "orders.ts", "proposals.ts", "receipt.ts", "receipt_range.ts"];

  const user = new UserMachine();
  const starter = new Starter(user);
  let expected;

  before(async () => {
    expected = extractStarter(path.join(FIXTURES, "0.8.0-orders.tar.br"), user);
    installPackages(user);
    await starter.start();
  });
  after(() => user.stop());

  test("with only the packages updated, the app keeps its conversation and orders, and takes a new order", async () => {
    const device = await starter.device();
    assert.deepEqual(await device.run(shown, ASSISTANT), expected.rows);
    assert.equal(await device.run(takeMessage), expected.rows.at(-1).text);
    assert.deepEqual(await starter.orders(BUYER), expected.orders);
    await orderLamp(device);
    await device.close();
  });

  test("after adopting `Approvals`, the app lists the order that its own code took", async () => {
    const changelog = user.read("node_modules/conclave/CHANGELOG.md");
    for (const name of [...COPIED, ...DELETED])
      assert.match(changelog, new RegExp(`\`(worker/)?${name}\``), `the changelog has no step for ${name}`);

    const orders = await starter.orders(USER);
    assert.match(orders[0].receipt, /Order a lamp/);
    await starter.stop();
    for (const name of COPIED) fs.copyFileSync(user.file(`${TEMPLATE}/worker/${name}`), user.file(`worker/${name}`));
    for (const name of DELETED) fs.rmSync(user.file(`worker/${name}`));
    await starter.start();
    assert.deepEqual(await starter.orders(USER), orders);
  });

  test("an order keeps its receipt, and an open proposal can be approved", () => assertKeepsOrders(starter, expected));

  test("erasing the user deletes the order that the app's own code took", () => assertErasesOrder(starter));
});
