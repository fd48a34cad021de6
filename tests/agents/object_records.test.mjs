// Tests `AgentObject.onRecord` in workerd. The tests run concurrently, because records are seconds apart. Those that
// pause or reset an agent have their own.

import assert from "node:assert/strict";
import path from "node:path";
import { after, before, describe, test } from "node:test";
import { retireDevice } from "../../target/client-package/dist/app.js";
import { Endpoint, withContext } from "../../target/client-package/dist/node.js";
import { AgentObjects } from "../support/agent_objects.mjs";
import { temporaryFolder } from "../support/deployment.mjs";
import { Liar } from "../support/liar.mjs";
import { operate, OPERATOR, runOperator } from "../support/operator.mjs";
import { DEFAULT_DEADLINE_MS, until } from "../support/until.mjs";
import { loginToken, WITH_USERS } from "../support/users.mjs";

const MINUTE = 60_000;

const objects = new AgentObjects();
const folder = temporaryFolder();
const eventually = (what, probe) => until(what, probe, 4 * DEFAULT_DEADLINE_MS, 250);
const url = () => `${objects.url}/conclave`;

before(async () => {
  await objects.listen();
  const variables = { ...WITH_USERS, ...OPERATOR, CONCLAVE_IDENTIFIER: "plain", CONCLAVE_LIMITS_FACTOR: "100" };
  await objects.start({ ...variables, CONCLAVE_FILES_ENABLED: "true" }, "tests/agents/object_records_worker.js");
  await objects.call("desk", "start");
});
after(() => objects.stop().finally(() => folder.remove()));

async function newDevice(t, user) {
  const options = { url: url(), store: ":memory:", storageName: crypto.randomUUID() };
  const device = await Endpoint.open({ ...options, credential: await loginToken(user) });
  t.after(() => device.close());
  return device;
}

/** Waits for a call of `onRecord` that satisfies `isWanted`, and returns its summary. */
const recordOf = (agent, { address }, isWanted = (_call, _index) => true) =>
  // A request is expected to fail if it coincides with a deliberate reset of the object.
  eventually("a record", async () => (await objects.call(agent, "calls", address).catch(() => [])).find(isWanted));

/** Waits until the agent has certified `count` posts, which can be after their author has. */
const certified = (agent, { address }, count) =>
  eventually("the posts", async () => (await objects.call(agent, "certified", address)) === count);

const setFault = (agent, { address }, fault) => objects.call(agent, "put", `fault:${address}`, fault);

describe("an AgentObject with onRecord", { concurrency: true, timeout: 12 * DEFAULT_DEADLINE_MS }, () => {
  test("hands over each post and file once as new, including its own posts, under one name", async (t) => {
    const ann = await newDevice(t, "ann");
    await ann.send("agent:desk", [{ type: "text", text: "terms" }, await ann.attach(new File(["the PDF"], "a.pdf"))]);
    const first = await recordOf("desk", ann);
    assert.match(first.name, /^[\w-]+\/0{8}-rch_[\w-]{43}\.jsonl$/);
    assert.deepEqual([first.verdict, first.hasWarnings], ["open-ended", false]);
    assert.deepEqual([first.files, first.missingFiles], [[["a.pdf", "the PDF"]], []]);
    assert.deepEqual(
      first.posts.map(([from, , ...flags]) => [from, ...flags]),
      [["user:ann", true, true]],
    );

    await objects.call("desk", "send", ann.address, "noted");
    const second = await recordOf("desk", ann, ({ posts }) => posts.length === 2);
    assert.deepEqual([second.name, second.files, second.missingFiles], [first.name, [], []]);
    assert.deepEqual([second.posts[0][2], second.posts[1]], [false, ["agent:desk", "noted", true, true]]);
  });

  test("marks only a backdated post in a record that already has a warning, and keeps its name", async (t) => {
    const bea = await newDevice(t, "bea");
    const at = Date.now();
    const { hash } = await bea.send("agent:desk", withContext("pay \u202e001", { at, after: null }));
    await certified("desk", bea, 1);
    const accept = withContext("I accept", { at: at + 4 * MINUTE, after: hash });
    const acceptance = await objects.call("desk", "send", bea.address, accept);
    const earlier = await recordOf("desk", bea, ({ posts }) => posts.length === 2);
    await bea.send("agent:desk", withContext("Thanks", { at: at - 2 * MINUTE, after: acceptance.hash }));
    const later = await recordOf("desk", bea, ({ posts }) => posts.length === 3);
    assert.deepEqual([earlier.hasWarnings, later.name], [true, earlier.name]);
    assert.deepEqual(later.marks, [["spoofing"], [], ["earlier-date"]]);
  });

  test("relies on a post that was certified before its device's retirement, but not on a later one", async (t) => {
    await objects.call("sleeper", "start");
    const stolen = await newDevice(t, "cem");
    const phone = await newDevice(t, "cem");
    const [ray, sam] = await Promise.all([newDevice(t, "ray"), newDevice(t, "sam")]);
    const group = { address: `group:${[stolen.name, ray.name, sam.name, "sleeper"].sort()}` };
    await stolen.send(group.address, "hello");
    await recordOf("sleeper", group);
    await objects.call("sleeper", "pause");
    await stolen.send(group.address, "pay the thief");
    await retireDevice(phone, stolen.address);
    await objects.call("sleeper", "start");
    const late = await recordOf("sleeper", group, ({ posts }) => posts.length === 2);
    assert.deepEqual(late.posts, [
      ["user:cem", "hello", false, true],
      ["user:cem", "pay the thief", true, false],
    ]);
  });

  test("holds nothing while the app's storage hangs, and a retirement and a reset spoil nothing", async (t) => {
    await objects.call("outage", "start");
    const dan = await newDevice(t, "dan");
    await setFault("outage", dan, "stall");
    await dan.send("agent:outage", "I accept");
    await recordOf("outage", dan);
    await retireDevice(dan);
    await assert.rejects(objects.call("outage", "reset"));
    await setFault("outage", dan, null);
    await objects.call("outage", "pause");
    const retried = await recordOf("outage", dan, ({ fault }) => !fault);
    assert.deepEqual([retried.hasWarnings, retried.posts], [false, [["user:dan", "I accept", true, true]]]);
    assert.ok(!(await objects.call("outage", "tables")).includes("conclave.held-records"));
  });

  test("hands over a reply that was certified ahead of a post that it lists, once it is reliable", async (t) => {
    await objects.call("patient", "start");
    const ann = await Liar.open(t, {
      url: url(),
      credential: await loginToken("tia"),
      store: path.join(folder.path, "tia"),
    });
    const [ben, cy] = await Promise.all([newDevice(t, "uli"), newDevice(t, "val")]);
    const group = { address: `group:${[ann.endpoint.name, ben.name, cy.name, "patient"].sort()}` };
    const first = await ann.endpoint.send(group.address, "one");
    const [second] = await ann.announce(group.address, ["two"]);
    await ben.send(group.address, withContext("yes", { at: Date.now(), after: first.hash, announced: [second.hash] }));
    const early = await recordOf("patient", group, ({ posts }) => posts.length === 2);
    assert.deepEqual(early.posts[1], ["user:uli", "yes", true, false]);
    await ann.certify(group.address, [second]);
    const whole = await recordOf("patient", group, ({ posts }) => posts.length === 3);
    assert.deepEqual(whole.posts[1], ["user:uli", "yes", true, true]);
  });

  test("hands over the export that 0.9.0 held under its old name, which no new record replaces", async (t) => {
    await objects.call("holder", "start");
    const quin = await newDevice(t, "quin");
    await setFault("holder", quin, "throw");
    await quin.send("agent:holder", "yes");
    await recordOf("holder", quin);
    const oldName = `cnv_old/00000000-${"0".repeat(32)}.jsonl`;
    await objects.call("holder", "holdAsRelease09", quin.address, oldName);
    await quin.send("agent:holder", "more");
    await certified("holder", quin, 2);
    await retireDevice(quin);
    await setFault("holder", quin, null);
    await objects.call("holder", "pause");
    const stored = (await objects.call("holder", "calls", quin.address)).filter(({ fault }) => !fault);
    assert.deepEqual(
      stored.map(({ name, posts }) => [name === oldName, posts.map(([, , isNew]) => isNew)]),
      [
        [true, [true]],
        [false, [false, true]],
      ],
    );
    assert.ok(!(await objects.call("holder", "tables")).includes("conclave.held-records"));
  });

  test("repeats a call that a reset interrupted", async (t) => {
    await objects.call("crasher", "start");
    const eve = await newDevice(t, "eve");
    await setFault("crasher", eve, "reset");
    await eve.send("agent:crasher", "hello");
    const repeated = await recordOf("crasher", eve, (_, index) => index === 1);
    assert.deepEqual(repeated.posts, [["user:eve", "hello", true, true]]);
  });

  test("keeps certifying while a record fails, reports it in status, and drops it on erasure", async (t) => {
    const fay = await newDevice(t, "fay");
    await setFault("desk", fay, "throw");
    await fay.send("agent:desk", "my diagnosis");
    await recordOf("desk", fay);
    await eventually("the status", async () => {
      await objects.call("desk", "runSql", `UPDATE "conclave.jobs" SET attempts = 6 WHERE name = '${fay.address}'`);
      const { stdout, stderr } = await runOperator(url(), ["status"]);
      return /`onRecord` keeps failing for 1 of/.test(stdout + stderr);
    });
    await fay.send("agent:desk", "more");
    await operate(url(), "erase-user", "fay");
    await objects.call("desk", "remove", `fault:${fay.address}`);
    for (const text of [fay.name, "my diagnosis"]) assert.equal(await objects.call("desk", "isStored", text), false);
  });

  test("names the files that it lacks, and hands one over once its download succeeds", async (t) => {
    await objects.call("filer", "start");
    const gus = await newDevice(t, "gus");
    const { value } = await gus.attach(new File(["contents"], "late.txt"));
    const variant = (name, change) => ({ type: "data", value: { ...value, name, ...change } });
    await objects.call("filer", "setUnreachable", value.digest, true);
    await gus.send("agent:filer", [variant("late.txt"), variant("false.txt", { sha256: "0".repeat(64) })]);
    const first = await recordOf("filer", gus);
    const stillMissing = [["false.txt", "pending"]];
    assert.deepEqual([first.files, first.missingFiles], [[], [["late.txt", "pending"], ...stillMissing]]);
    await objects.call("filer", "setUnreachable", value.digest, false);
    const second = await recordOf("filer", gus, ({ files }) => files.length > 0);
    assert.deepEqual([second.files, second.missingFiles], [[["late.txt", "contents"]], stillMissing]);
  });

  test("records a file of 20 MiB", async (t) => {
    await objects.call("filer", "start");
    const lea = await newDevice(t, "lea");
    await lea.send("agent:filer", [await lea.attach(new File(["x".repeat(20 << 20)], "scan.txt"))]);
    const { files, missingFiles } = await recordOf("filer", lea, (record) => record.files.length > 0);
    assert.deepEqual([files[0][0], missingFiles], ["scan.txt", []]);
  });

  test("keeps the file of a post that is certified while an earlier download is retried", async (t) => {
    await objects.call("racer", "start");
    const kim = await newDevice(t, "kim");
    const early = await kim.attach(new File(["one"], "early.txt"));
    const { digest } = early.value;
    await objects.call("racer", "setUnreachable", digest, true);
    await kim.send("agent:racer", [early]);
    await recordOf("racer", kim);
    await objects.call("racer", "setStalled", digest, true);
    await objects.call("racer", "setUnreachable", digest, false);
    await eventually("the retry", () => objects.call("racer", "isDownloadWaiting", digest));
    await kim.send("agent:racer", [await kim.attach(new File(["two"], "next.txt"))]);
    await certified("racer", kim, 2);
    await objects.call("racer", "setStalled", digest, false);
    await recordOf("racer", kim, ({ posts }) => posts.length === 2);
    await objects.call("racer", "pause");
    const calls = await objects.call("racer", "calls", kim.address);
    assert.deepEqual(
      calls.flatMap(({ files }) => files.map(([name]) => name)),
      ["early.txt", "next.txt"],
    );
  });

  test("forget() hands over the pending record first, and deletes nothing if that fails", async (t) => {
    await objects.call("forgetter", "start");
    const lea = await newDevice(t, "lea");
    await setFault("forgetter", lea, "throw");
    await lea.send("agent:forgetter", "my secret");
    await certified("forgetter", lea, 1);
    await assert.rejects(objects.call("forgetter", "forget", lea.address), /the bucket is down/);
    await certified("forgetter", lea, 1);
    await setFault("forgetter", lea, "stall");
    const forgetting = objects.call("forgetter", "forget", lea.address);
    await recordOf("forgetter", lea, ({ fault }) => fault === "stall");
    await lea.send("agent:forgetter", "one more");
    await certified("forgetter", lea, 2);
    await setFault("forgetter", lea, null);
    await forgetting;
    const { fault, posts } = (await objects.call("forgetter", "calls", lea.address)).at(-1);
    assert.deepEqual([fault, posts.at(-1)], [null, ["user:lea", "one more", true, true]]);
    for (const text of ["my secret", "export_checkpoint"])
      assert.equal(await objects.call("forgetter", "isStored", text), false);
  });

  test("forget() inside onRecord does not wait for itself, but fails while a later post has no record", async (t) => {
    await objects.call("tidy", "start");
    const wen = await newDevice(t, "wen");
    await objects.call("tidy", "put", "forgets", true);
    await setFault("tidy", wen, "stall");
    await wen.send("agent:tidy", "one");
    await recordOf("tidy", wen);
    await wen.send("agent:tidy", "two");
    await certified("tidy", wen, 2);
    await setFault("tidy", wen, null);
    await eventually("the refusal", async () => /no record yet/.test(await objects.call("tidy", "get", "last error")));
    await objects.call("tidy", "pause");
    assert.equal((await objects.call("tidy", "calls", wen.address)).at(-1).posts.length, 2);
    await certified("tidy", wen, 0);
  });

  test("calls onErase only after a running call for that user has returned", async (t) => {
    await objects.call("eraser", "start");
    const max = await newDevice(t, "max");
    await setFault("eraser", max, "stall");
    await max.send("agent:eraser", "hello");
    await recordOf("eraser", max);
    const erase = async () =>
      (
        await objects.call("eraser", "conclaveOperate", {
          name: "erase",
          erasure: { user: max.user, devices: [max.address] },
        })
      ).body.isDone;
    assert.equal(await erase(), false);
    await setFault("eraser", max, null);
    await eventually("the late write", () => objects.call("eraser", "get", `profile:${max.user}`));
    await eventually("the erasure", erase);
    assert.equal(await objects.call("eraser", "isStored", "stored late"), false);
  });

  test("records a group, and names each post's user", async (t) => {
    await objects.call("witness", "start");
    const [ned, oli] = await Promise.all([newDevice(t, "ned"), newDevice(t, "oli")]);
    const group = { address: `group:${[ned.name, oli.name, "witness"].sort()}` };
    await ned.send(group.address, "offer");
    await oli.send(group.address, "accepted");
    const { posts } = await recordOf("witness", group, ({ posts }) => posts.length === 2);
    assert.deepEqual(
      posts.map(([from, text, , isReliable]) => [from, text, isReliable]),
      [
        ["user:ned", "offer", true],
        ["user:oli", "accepted", true],
      ],
    );
  });

  test("reports the records that a successor cannot hand over, and records its conversations afresh", async (t) => {
    await objects.call("heir", "start");
    const pam = await newDevice(t, "pam");
    await setFault("heir", pam, "throw");
    await pam.send("agent:heir", "old");
    await recordOf("heir", pam);
    await objects.call("heir", "deploy", { name: "heir-2", previousNames: ["heir"] });
    await assert.rejects(objects.call("heir", "reset"));
    await objects.call("heir", "start");
    assert.match(await objects.call("heir", "get", "last error"), /former agent.* dropped, for 1 of/);
    await setFault("heir", pam, null);
    await pam.send("agent:heir-2", "new");
    const { posts } = await recordOf("heir", pam, ({ fault }) => !fault);
    assert.deepEqual(posts, [["user:pam", "new", true, true]]);
  });

  test("pause() hands over a pending record first, and rejects if that fails", async (t) => {
    await objects.call("pauser", "start");
    const hal = await newDevice(t, "hal");
    await setFault("pauser", hal, "throw");
    await hal.send("agent:pauser", "one");
    await certified("pauser", hal, 1);
    await assert.rejects(objects.call("pauser", "pause"), /the bucket is down/);
    await hal.send("agent:pauser", "two");
    await certified("pauser", hal, 2);
    await setFault("pauser", hal, null);
    await objects.call("pauser", "pause");
    assert.equal((await objects.call("pauser", "calls", hal.address)).at(-1).posts.length, 2);
  });

  test("stores nothing without onRecord, and records the existing conversations once it has one", async (t) => {
    await objects.call("plain", "start");
    const ida = await newDevice(t, "ida");
    await ida.send("agent:plain", "hello");
    await certified("plain", ida, 1);
    await objects.call("plain", "pause");
    const stored = [...(await objects.call("plain", "tables")), ...(await objects.call("plain", "keys"))];
    assert.deepEqual(
      stored.filter((name) => /^conclave\.(jobs|records)/.test(name)),
      [],
    );
    await objects.call("plain", "put", "has onRecord", true);
    await assert.rejects(objects.call("plain", "reset"));
    await objects.call("plain", "start");
    assert.deepEqual((await recordOf("plain", ida)).posts, [["user:ida", "hello", true, true]]);
  });

  test("continues in excerpts once a file is full, and gives each post of a flood as new exactly once", async (t) => {
    await objects.call("flooded", "start");
    const jon = await newDevice(t, "jon");
    const send = async (after, number) => {
      const context = { at: Date.now(), after };
      return (await jon.send("agent:flooded", withContext(`post ${number}`, context))).hash;
    };
    let last = null;
    for (let number = 0; number < 25; number += 1) last = await send(last, number);
    await certified("flooded", jon, 25);
    await objects.call("flooded", "pause");
    const full = "state = json_set(state, '$.progress.volumeBytes', 1e9)";
    await objects.call("flooded", "runSql", `UPDATE "conclave.jobs" SET ${full}`);
    await objects.call("flooded", "start");
    await send(last, 25);
    const excerpt = await recordOf("flooded", jon, ({ from }) => from > 0);
    assert.match(excerpt.name, /\/00000005-rch_/);
    assert.deepEqual(excerpt.posts.at(-1), ["user:jon", "post 25", true, true]);
    const calls = await objects.call("flooded", "calls", jon.address);
    const texts = calls.flatMap(({ posts }) => posts.filter(([, , isNew]) => isNew).map(([, text]) => text));
    assert.deepEqual(
      texts,
      Array.from({ length: 26 }, (_, number) => `post ${number}`),
    );
  });
});
