// The receipt store of an `AgentObject`, in workerd: what it keeps, what a successor inherits, and what the operator's routes do.
// A deploy restarts the runtime, so the tests run one after the other.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { after, before, describe, test } from "node:test";
import { COMMANDS } from "../../apps/cli/operate/commands.mjs";
import { Deployment as OperatorLink } from "../../apps/cli/operate/deployment.mjs";
import { AgentRoute } from "../../apps/cli/shared/agent_route.mjs";
import { approvals, verifyApproval } from "../../target/approvals-package/dist/index.js";
import { conversation, retireDevice } from "../../target/client-package/dist/app.js";
import { Endpoint } from "../../target/client-package/dist/node.js";
import { AgentObjects } from "../support/agent_objects.mjs";
import { Deployment, temporaryFolder } from "../support/deployment.mjs";
import { operate as operateBackend, OPERATOR } from "../support/operator.mjs";
import { SOON_MS, until } from "../support/until.mjs";
import { loginOf, PROGRAM_KEY, WITH_USERS } from "../support/users.mjs";

const eventually = (what, probe) => until(what, probe, 4 * SOON_MS, 100);

describe("the receipt store", { timeout: 16 * SOON_MS }, () => {
  const objects = new AgentObjects();
  let deployment, variables;

  before(async () => {
    await objects.listen();
    variables = {
      ...WITH_USERS,
      ...OPERATOR,
      CONCLAVE_PUSH_LOCAL_ORIGINS: objects.url,
      CONCLAVE_LIMITS_FACTOR: 100,
      CONCLAVE_FILES_ENABLED: "true",
    };
    deployment = await Deployment.start({ shards: 1, variables });
    objects.credential = PROGRAM_KEY;
    await objects.start(deployment.url, "tests/support/agent_objects/receipts_worker.js");
  });
  after(() => Promise.all([objects, deployment].map((one) => one?.stop())));

  const callerOf = (object) => objects.call.bind(objects, object);

  async function deploy(object, options) {
    await objects.call(object, "deploy", options);
    await objects.restart();
  }

  async function operate(object, path, body) {
    const headers = { authorization: object, "content-type": "application/json" };
    const init = body === undefined ? { headers } : { headers, method: "POST", body: JSON.stringify(body) };
    const response = await fetch(`${objects.url}/conclave/approvals/${path}`, init);
    return { status: response.status, ...(await response.json()) };
  }

  async function deviceOf(t, user) {
    const device = await Endpoint.open({ url: deployment.url, store: ":memory:", credential: await loginOf(user) });
    t.after(() => device.close());
    return device;
  }

  /** Resolves when the result is handed over. */
  async function approve(device, object, key, agent = object) {
    await objects.call(object, "orderWithFile", device.user, key);
    // An older request looks open until its outcome has reached the device.
    const request = await eventually("the request", async () => {
      const oldest = await approvals(device, { from: [`agent:${agent}`] }).next();
      return oldest.key === key && oldest;
    });
    await request.approve();
    await eventually(
      "the hand-over",
      async () => (await objects.call(object, "valueKeys", `approvals/asked/${key}`)).length === 0,
    );
  }

  test("an ended approval leaves the values, keeps its dated bytes and its key, and is read without the agent", async (t) => {
    const shop = callerOf("shop");
    const ann = await deviceOf(t, "ann");
    await approve(ann, "shop", "chairs");
    assert.deepEqual(await shop("valueKeys", "approvals/"), []);
    assert.equal(await shop("fileOf", "chairs"), "an offer");
    const first = await shop("find", "chairs");
    assert.deepEqual(first.addressees, [{ address: "user:ann", state: "decided" }]);
    const check = { registryKey: await ann.registryKey(), expect: { asker: "agent:shop", to: "user:ann" } };
    assert.ok((await verifyApproval(first.receipt, check)).existedBefore);

    await shop("orderWithFile", "user:ann", "chairs");
    await assert.rejects(shop("order", "user:ann", "chairs"), /this key was used with other files/);
    assert.deepEqual(await shop("valueKeys", "approvals/"), []);
    assert.deepEqual((await shop("log")).results, ["chairs approved"]);

    await deploy("shop", { name: "shop-typo" });
    await assert.rejects(shop("order", "user:ann", "desks"), /add `formerly: \["shop"\]`/);
    assert.deepEqual(await shop("find", "chairs"), first);
    assert.deepEqual(await shop("statuses", { to: "user:ann" }), ["chairs approved"]);
    assert.equal((await operate("shop", "receipts")).entries[0].receipt, first.receipt);
  });

  test("a backup has the receipt of a result that waits behind a hanging handler", async () => {
    for (const key of ["hanging", "behind"]) {
      await objects.call("queue", "order", "user:ben", key);
      await objects.call("queue", "cancel", key);
    }
    const hasReceipts = async () => (await operate("queue", "receipts")).entries.every(({ receipt }) => receipt);
    await eventually("both receipts", hasReceipts);
  });

  test("a second instance of an object opens its agent only when the first has closed it", async () => {
    assert.equal(await objects.call("saved", "reload"), true);
    await objects.call("saved", "order", "user:ben", "chairs");
    assert.deepEqual((await objects.call("saved", "log")).errors, []);
  });

  test("a plain object can begin to ask for approvals, and then refuses to open as a plain one, which loses nothing", async (t) => {
    const grown = callerOf("grown");
    const ida = await deviceOf(t, "ida");
    assert.equal(await grown("startPlain"), "agent:grown");
    await approve(ida, "grown", "first");
    assert.equal(await grown("startPlain"), "wrong-store");
    await approve(ida, "grown", "second");
    assert.deepEqual(await grown("statuses"), ["first approved", "second approved"]);
  });

  test("an object whose requests are only in its values refuses to open as a plain one", async () => {
    const older = callerOf("older");
    await older("order", "user:nobody", "lamp");
    assert.equal(await older("startPlainWithoutReceipts"), "wrong-store");
    assert.deepEqual(await older("statuses"), ["lamp open"]);
  });

  test("a receipt that the Registry could not date gets its date later", async () => {
    const clock = callerOf("clock");
    await deploy("clock", { isDatingRefused: true });
    await clock("order", "user:ben", "lamp");
    await clock("cancel", "lamp");
    await eventually("the result", async () => (await clock("log")).results.length === 1);
    const timestamp = async () => JSON.parse((await clock("find", "lamp")).receipt).timestamp;
    assert.equal(await timestamp(), null);
    await deploy("clock", {});
    await eventually("its date", timestamp);
  });

  test("a successor inherits receipts and keys, reports what is unfinished once, and its predecessor never opens again", async (t) => {
    const till = callerOf("till");
    const cem = await deviceOf(t, "cem");
    await approve(cem, "till", "paid");
    for (const key of ["open", "unhandled"]) await till("order", "user:cem", key);
    await till("cancel", "unhandled");
    await eventually("its receipt", async () => (await till("log")).errors.length > 0);
    const paid = await till("find", "paid");

    await deploy("till", { name: "till-2", formerly: ["tlil"] });
    await assert.rejects(till("order", "user:cem", "new"), /this object's agent is till, not till-2/);
    await deploy("till", { name: "shop", formerly: ["till"] });
    await assert.rejects(till("order", "user:cem", "new"), /the name shop belongs to a key.*successor/);
    assert.deepEqual(await till("statuses", { status: "lost" }), []);

    await deploy("till", { name: "till-2", formerly: ["till"] });
    await till("orderWithFile", "user:cem", "paid");
    assert.deepEqual(await till("find", "paid"), paid);
    assert.deepEqual(await till("statuses"), ["paid approved", "open lost", "unhandled withdrawn"]);
    await assert.rejects(till("cancel", "open"), /is lost/);
    const errors = async () => (await till("log")).errors.map((text) => text.split(":")[0]).sort();
    await eventually("the reports", async () => (await errors()).length === 2);
    assert.deepEqual(await errors(), [
      'the request "open" is lost',
      'the result of "unhandled" may not have been handled',
    ]);
    await approve(cem, "till", "open", "till-2");
    assert.deepEqual((await till("log")).results, ["open approved"]);

    await deploy("till", {});
    await assert.rejects(till("order", "user:cem", "new"), /till has a successor/);
    await deploy("till", { name: "till-2", formerly: ["till"] });
    const hasFormerStore = async () => (await till("tables")).some((name) => name.startsWith("conclave/agent"));
    assert.ok(await hasFormerStore());
    await till("ageFormerStores");
    await eventually("the deletion", async () => !(await hasFormerStore()));
    await approve(cem, "till", "later", "till-2");
    assert.deepEqual(await errors(), []);
  });

  test("a restore verifies each entry, replaces no receipt, and calls no handler", async (t) => {
    const dana = await deviceOf(t, "dana");
    for (const key of ["one", "two"]) await approve(dana, "lost", key);
    await objects.call("lost", "order", "user:dana", "three");
    const [one, two, three] = (await operate("lost", "receipts")).entries;
    const [foreign] = (await operate("shop", "receipts")).entries;

    const heir = callerOf("heir");
    await deploy("heir", { name: "heir", formerly: ["lost"] });
    await approve(dana, "heir", "two");
    const restore = async (entry) => {
      const { status, result, message } = await operate("heir", "receipts", entry);
      return result ?? `${status} ${message.split("because ")[1]}`;
    };
    const changed = { ...one, receipt: one.receipt.replace("Buy?", "Pay?") };
    assert.equal(await restore(changed), "400 its receipt does not verify: signature");
    assert.equal(await restore(foreign), "400 its asker agent:shop is not agent:heir or agent:lost");
    assert.equal(await restore({ ...one, files: [] }), "400 its files are not those that the request names");
    const results = [];
    for (const entry of [one, one, two, three, three]) results.push(await restore(entry));
    assert.deepEqual(results, ["added", "known", "conflict", "added", "known"]);
    // Nobody has signed a key's hash, and the answer `erased` makes the command delete the entry's files.
    assert.equal(await restore({ erased: createHash("sha256").update("one").digest("base64url") }), "added");
    assert.equal(await restore(one), "known");

    assert.deepEqual(await heir("statuses"), ["one approved", "three lost", "two approved"]);
    assert.equal((await heir("find", "one")).receipt, one.receipt);
    assert.equal(await heir("fileOf", "one"), "an offer");
    assert.deepEqual((await heir("log")).results, ["two approved"]);
  });

  test("a backup warns that it lacks the receipts if the Worker has only `routeOperator`", async (t) => {
    const folder = temporaryFolder();
    t.after(() => folder.remove());
    const { text, hasWarnings } = await COMMANDS.backup.run({
      deployment: new OperatorLink(deployment.url, OPERATOR.CONCLAVE_OPERATOR_TOKEN),
      agent: new AgentRoute(objects.url, { token: "old-route" }),
      argument: folder.path,
    });
    assert.match(text, /warning: the backup lacks receipts.*call `routeApprovals` in its place/);
    assert.ok(hasWarnings);
  });

  test("while a restore has receipts left, no key is free, and the known ones are still found", async () => {
    const heir = callerOf("heir");
    await operate("heir", "restoring", { isRestoring: true });
    await assert.rejects(heir("order", "user:dana", "four"), /waits for its receipts/);
    await assert.rejects(heir("find", "four"), /waits for its receipts/);
    assert.equal((await heir("find", "one")).status, "approved");
    await operate("heir", "restoring", { isRestoring: false });
    await heir("order", "user:dana", "four");
  });

  test("a user's history leaves out the receipts from the time of another Registry, whose keys stay used", async (t) => {
    const other = await Deployment.start({ shards: 1, variables });
    t.after(() => other.stop());
    const interim = callerOf("interim");
    const end = (key) => interim("order", "user:ida", key).then(() => interim("cancel", key));
    const history = async () =>
      (await interim("conclaveHistory", "user:ida")).body.entries.map(
        ({ receipt }) => JSON.parse(receipt).request.payload.key,
      );
    await end("foreign");
    await eventually("the first receipt", async () => (await history()).includes("foreign"));
    await deploy("interim", { name: "interim-2", formerly: ["interim"], url: other.url });
    await end("own");
    await eventually("the second receipt", async () => (await history()).includes("own"));
    assert.deepEqual(await history(), ["own"]);
    assert.equal((await interim("find", "foreign")).status, "withdrawn");
  });

  test("a restore says so if the Registry no longer lists the agent", async () => {
    await objects.call("unlisted", "start");
    await operateBackend(deployment.url, "suspend-name", "unlisted");
    const { code, retryable, message } = await operate("unlisted", "receipts", { erased: "A".repeat(43) });
    assert.deepEqual([code, retryable], ["unknown-agent", false]);
    assert.match(message, /needs a successor/);
  });

  test("erasing a user withdraws her requests, keeps her keys used, and leaves no row with her id or her words", async (t) => {
    const desk = callerOf("desk");
    const erin = await deviceOf(t, "erin@example.org");
    const finn = await deviceOf(t, "finn");
    await approve(erin, "desk", "hers");
    await approve(finn, "desk", "his");
    await erin.send("agent:desk", "hello");
    const erins = conversation(erin, "agent:desk");
    const finns = conversation(finn, "agent:desk");
    const hasReply = async (chat) => (await chat.load()).rows.some(({ text }) => text.startsWith("re: my"));
    await erins.send("my diagnosis");
    await finns.send("my order");
    for (const chat of [erins, finns]) await eventually("the reply", () => hasReply(chat));
    const traces = async () => Promise.all(["erin", erin.name, "diagnosis"].map((text) => desk("placesOf", text)));
    assert.ok((await traces()).every((places) => places.length > 0));
    await desk("order", erin.user, "open");
    await desk("refund", finn.user, "caused", erin.user);
    const [hers] = (await operate("desk", `receipts?to=${erin.user}`)).entries;
    await retireDevice(erin, erin.address);

    const erase = async (object, user, devices) => {
      const answers = [];
      do answers.push(await operate(object, "erase", { user, devices, receipts: true }));
      while (answers.at(-1).isDone === false);
      const sum = (field) => answers.reduce((total, answer) => total + answer[field], 0);
      return [...["withdrawn", "conversations", "receipts"].map(sum), answers.at(-1).kept];
    };
    assert.deepEqual(await erase("desk", erin.user, [erin.address, finn.address]), [2, 1, 2, []]);
    assert.deepEqual(await traces(), [[], [], []]);
    assert.notDeepEqual(await desk("placesOf", "my order"), [], "another user's words stay");
    assert.deepEqual(await erase("desk", erin.user, [erin.address]), [0, 0, 0, []]);
    await assert.rejects(desk("order", finn.user, "hers"), /has been erased/);
    assert.equal((await operate("desk", "receipts", hers)).result, "erased");
    assert.equal((await operate("desk", "receipts")).entries.filter(({ erased }) => erased).length, 2);
    await approve(finn, "desk", "again");

    // A team's request goes on without an erased member.
    const gus = await deviceOf(t, "gus");
    await desk("order", [finn.user, gus.user], "team");
    await approvals(gus, { from: ["agent:desk"] }).next();
    await retireDevice(gus, gus.address);
    // As after a restore of the Registry, no list has his device.
    await desk("deleteValue", "users/list/gus");
    assert.deepEqual(await erase("desk", gus.user, []), [0, 1, 0, ["team"]]);
    await (await approvals(finn, { from: ["agent:desk"] }).next()).approve();
    await eventually("its end", async () => (await desk("find", "team")).status === "approved");
  });
});
