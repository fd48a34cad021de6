// Runs the packed release, with its default settings, on data that earlier builds wrote. `make_fixture.mjs` saves that data.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { after, before, describe, test } from "node:test";
import { brotliDecompressSync } from "node:zlib";
import { connect } from "../support/clients.mjs";
import * as envelopes from "../support/envelopes.mjs";
import { Member, send, take, texts } from "../support/machine.mjs";
import { UserMachine, ready } from "../support/release.mjs";
import { until } from "../support/until.mjs";
import { FIXTURES, NAMES, exported, hashes, observe } from "./fixture.mjs";
import { Starter, USER, decide, statusesOn } from "./starter_fixture.mjs";

const fixtures = fs.globSync("*.tar.br", { cwd: FIXTURES });
assert.notDeepEqual(fixtures, []);

function extract(fixture, { folder }) {
  execFileSync("tar", ["-xf", "-"], {
    cwd: folder,
    input: brotliDecompressSync(fs.readFileSync(path.join(FIXTURES, fixture))),
  });
}

/** What the approvals' changelog asks of an app from 0.4.0 or earlier. It changes nothing in a later one. */
function importApprovalsFromTheirPackage(app) {
  const edit = (file, change) => app.write(file, change(app.read(file)));
  edit("worker/index.ts", (text) =>
    text.replace(
      'import { agentWithSecret, routeApprovals } from "@conclave/client/cloudflare";',
      `import { routeApprovals } from "@conclave/approvals/cloudflare";
      import { agentWithSecret } from "@conclave/client/cloudflare";`,
    ),
  );
  edit("worker/shop.ts", (text) =>
    text
      .replace('{ ApprovalResult } from "@conclave/client/app"', '{ ApprovalResult } from "@conclave/approvals"')
      .replace('{ AgentObject } from "@conclave/client/', '{ ApprovalAgent } from "@conclave/approvals/')
      .replace("extends AgentObject", "extends ApprovalAgent"),
  );
}

for (const fixture of fixtures) {
  const release = path.basename(fixture, ".tar.br");

  describe(`an upgrade from ${release}`, () => {
    const user = new UserMachine();
    let url;
    let expected;

    before(async () => {
      user.unpack("conclave", "@conclave/client", "@conclave/approvals");
      user.write("member.mjs", fs.readFileSync(new URL("../support/member.mjs", import.meta.url)));
      extract(fixture, user);
      expected = JSON.parse(user.read("expected.json"));
      user.write("key.json", JSON.stringify(expected.registryKey));
      url = await ready(user.start(["dev", "--state", "state"]));
    });
    after(() => user.stop());

    const open = (name, store) =>
      user.spawn([process.execPath, "member.mjs", JSON.stringify({ url, name, store, confirmAddress: true })], Member);
    const verify = (code, text) => {
      user.write("history.jsonl", text);
      return user.run(code, "verify", "history.jsonl", "--key", "key.json");
    };

    test("keeps the envelopes with their ids, the names, the Registry's key, the shards and the Router instance", async () => {
      assert.deepEqual(await observe(url, expected.topics), expected.observed);
      const { shards, routerInstance } = JSON.parse(await user.run(0, "operate", "status", "--json", "--url", url));
      assert.deepEqual([shards, routerInstance], [expected.shards, expected.routerInstance]);
      await assert.rejects(open("alice", "impostor.sqlite").opened, { code: "name-taken" });
    });

    // API-222
    test("an old envelope is still a duplicate, and a new one gets a higher id", async () => {
      const group = Buffer.from(expected.topics[0], "hex").subarray(1);
      await connect(url).publish.publish({
        envelopes: ["message", "new"].map((text) => envelopes.groupMessage(group, text)),
      });
      const { stored } = await observe(url, expected.topics.slice(0, 1));
      assert.deepEqual(stored.slice(0, -1), expected.observed.stored.slice(0, 2));
      assert.ok(expected.observed.stored.every(({ id }) => BigInt(id) < BigInt(stored.at(-1).id)));
    });

    test("the agents keep their history, unread message and unfinished post, and talk on", async () => {
      const [alice, bob, carol] = NAMES.map((name) => open(name, `${name}.sqlite`));
      await Promise.all([alice.opened, bob.opened, carol.opened]);
      assert.deepEqual([await bob.run(take), await bob.run(take)], ["unread", "on its way"]);
      await bob.run(send, ["agent:alice", "after the upgrade"]);
      assert.equal(await alice.run(take), "after the upgrade");
      assert.deepEqual((await alice.run(hashes, "agent:bob")).slice(0, -2), expected.hashes);
      await carol.run(send, ["group:alice,bob", "to all again"]);
      assert.deepEqual(await carol.run(texts, "group:alice,bob"), ["to all", "to all again"]);
      await verify(5, await alice.run(exported, "agent:bob"));
    });

    test("an old export is still valid, with a warning because no other member confirmed it", async () => {
      assert.match(await verify(5, expected.exported), /by the word of alice only/);
      assert.match(await verify(5, expected.bare), /Nobody signed where this file ends/);
    });
  });

  describe(`an upgrade of the starter from ${release}`, () => {
    const user = new UserMachine();
    const starter = new Starter(user);
    let expected, device;

    before(async () => {
      extract(fixture, user);
      user.folder = user.file("starter");
      expected = JSON.parse(user.read("expected.json"));
      importApprovalsFromTheirPackage(user);
      await starter.start();
      device = await starter.device();
    });
    after(() => user.stop());

    test("the agent keeps its approvals, and a used key asks nobody", async () => {
      await starter.order("chairs");
      assert.deepEqual(await starter.statuses(), {
        chairs: "approved",
        "refund/ended": "rejected",
        "refund/open": "open",
        "more-chairs": "open",
      });
      const { status, decisions } = expected.ended;
      assert.partialDeepStrictEqual(await starter.ask("refund/ended"), { status, decisions });
    });

    test("the device keeps its name, its requests, its receipts and the approved file", async () => {
      assert.equal(await device.run(({ address }) => address), expected.address);
      assert.deepEqual(await device.run(statusesOn), ["approved", "open", "open", "rejected"]);
      const [receipt, file] = await device.run(async (endpoint, _, { approvals }) => {
        const { requests } = await approvals(endpoint).load();
        const approved = requests.find(({ status }) => status === "approved");
        return Promise.all([approved.receipt(), approved.files[0].blob()].map(async (blob) => (await blob).text()));
      });
      assert.deepEqual(JSON.parse(receipt).outcome, JSON.parse(expected.approved).outcome);
      assert.match(file, /Order chairs/);
    });

    test("the device's conversation shows each old post once, and then a new one", async () => {
      const shown = async (endpoint, _, { conversation }) =>
        (await conversation(endpoint, "agent:shop").load()).rows.map(({ hash, text, status }) => ({
          hash,
          text,
          status,
        }));
      const posts = await device.run((endpoint) => Array.fromAsync(endpoint.history("agent:shop"), ({ hash }) => hash));
      const rows = await device.run(shown);
      assert.deepEqual(
        rows.slice(0, posts.length).map(({ hash }) => hash),
        posts,
      );
      assert.equal(rows.filter(({ text }) => text.startsWith("Thank you")).length, 1);
      await device.run(async (endpoint, _, { conversation }) => {
        await conversation(endpoint, "agent:shop").send("after the upgrade");
      });
      const isCertified = ({ text, status }) => text === "after the upgrade" && status === "certified";
      await until("the new post", async () => (await device.run(shown)).some(isCertified));
    });

    // Only this fixture has a thread of people.
    if (release === "0.4.0")
      test("a thread's values are gone, its posts show their text, and its export names the release that checks it", async () => {
        const keys = await device.run(async ({ values }) => (await values.list("")).map(([key]) => key));
        assert.deepEqual(
          keys.filter((key) => /^(threads|delivery)\//.test(key)),
          [],
        );
        const rows = await device.run(async (endpoint, _, { conversation }) => {
          const { address } = (await endpoint.conversations()).find(({ address }) => address !== "agent:shop");
          return (await conversation(endpoint, address).load()).rows.map(({ kind, text }) => ({ kind, text }));
        });
        const messages = rows.filter(({ kind }) => kind !== "signal").map(({ text }) => text);
        assert.deepEqual(messages, ["Will you sell?", "Yes."]);
        assert.ok(rows.length > messages.length, "the export has left signals");
        user.write("deal.jsonl", expected.thread);
        assert.match(await user.run(1, "verify", "deal.jsonl"), /check it with Conclave 0\.4\.0/);
      });

    test("the open requests are approved, and so is a new one", async () => {
      await starter.order("new-chairs");
      for (let left = 3; left > 0; left -= 1) await device.run(decide, "approve");
      assert.equal((await starter.ask("refund/open", 50)).status, "approved");
      const thanks = async () =>
        (await device.run(texts, "agent:shop")).filter((text) => text?.startsWith("Thank you"));
      await until("`onApproval` to answer all three orders", async () => (await thanks()).length === 3);
    });

    test("the old backup is restored", async () => {
      const devices = async () =>
        JSON.stringify(await starter.command("operate", "devices", `user:${USER}`)).match(/u-\w+/g);
      const before = await devices();
      await (await starter.device("later.sqlite")).close();
      assert.notDeepEqual(await devices(), before);
      await device.close();
      await starter.command("operate", "restore", "backup", "--yes");
      assert.deepEqual(await devices(), before);
    });
  });
}
