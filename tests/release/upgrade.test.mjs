// Runs the packed release, with its default settings, on data that this build and the published releases wrote. `make_fixture.mjs` saves that data.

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
import { FIXTURES, NAMES, exported, hashes, observe } from "./fixture.mjs";

const published = fs.globSync("*.tar.br", { cwd: FIXTURES });

for (const fixture of [undefined, ...published]) {
  describe(`an upgrade from ${fixture === undefined ? "this build" : path.basename(fixture, ".tar.br")}`, () => {
    const user = new UserMachine();
    let url;
    let expected;

    before(async () => {
      user.unpack("conclave").unpack("@conclave/client");
      user.write("member.mjs", fs.readFileSync(new URL("../support/member.mjs", import.meta.url)));
      const file = fixture === undefined ? user.file("fixture.tar.br") : path.join(FIXTURES, fixture);
      if (fixture === undefined)
        execFileSync(process.execPath, [path.join(import.meta.dirname, "make_fixture.mjs"), file]);
      execFileSync("tar", ["-xf", "-"], {
        cwd: user.folder,
        input: brotliDecompressSync(fs.readFileSync(file)),
      });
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
}
