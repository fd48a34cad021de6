// Tests migrations to a simulated next release that are killed partway through, in a file and in a Durable Object.
// `browser/store_migration.test.mjs` does the same for IndexedDB.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { DatabaseSync } from "node:sqlite";
import { after, before, describe, test } from "node:test";
import { pathToFileURL } from "node:url";
import { SqliteDatabase } from "../../target/client-package/dist/hosts/node/database.js";
import { fileBacking } from "../../target/client-package/dist/hosts/node/sqlite_backing.js";
import { Endpoint } from "../../target/client-package/dist/node.js";
import { AgentObjects } from "../support/agent_objects.mjs";
import { temporaryFolder } from "../support/deployment.mjs";
import { texts } from "../support/machine.mjs";
import { writeNextRelease } from "../support/next_release.mjs";
import { root } from "../support/project.mjs";
import { recordedStore, rowsOf, withManyCursors, withoutTombstones } from "../support/stores.mjs";

const POSTS = ["one", "two", "three", "four"];
const OFFLINE = { url: "http://127.0.0.1:1", name: "alice", confirmAddress: true };

const folder = temporaryFolder();
const NEXT = path.join(folder.path, "next");
const NEXT_ENTRY = pathToFileURL(path.join(NEXT, "dist/node.js")).href;
let Next;
before(async () => {
  writeNextRelease(NEXT);
  Next = (await import(NEXT_ENTRY)).Endpoint;
});
after(folder.remove);

/** Returns the recorded store fixture with `drafts` added as values that the next release migrates. */
function storeWithDrafts(drafts) {
  const content = recordedStore();
  content.stores.local.push(...drafts.map((draft, at) => [["note", `drafts/${at}`], JSON.stringify(draft)]));
  return content;
}

describe("store migration in a file", () => {
  function fileOf(name, content) {
    const store = path.join(folder.path, `${name}.db`);
    SqliteDatabase.upgrade(fileBacking(store), content.version, Object.keys(content.stores), rowsOf(content)).close();
    return store;
  }

  function count(store, table) {
    using database = new DatabaseSync(store);
    return database.prepare(`SELECT count(*) AS rows FROM ${table}`).get().rows;
  }

  /** Opens the store and kills the process just before write commit number `fatalCommit`. Runs in a child process. */
  const openAndDie = async ([entry, options, fatalCommit]) => {
    const { prototype } = process.getBuiltinModule("node:sqlite").DatabaseSync;
    const { exec } = prototype;
    let commits = 0;
    let isWrite = false;
    prototype.exec = function (sql) {
      if (sql.startsWith("BEGIN")) isWrite = sql === "BEGIN IMMEDIATE";
      if (sql === "COMMIT" && isWrite && ++commits === fatalCommit) process.kill(process.pid, "SIGKILL");
      return exec.call(this, sql);
    };
    await (await (await import(entry)).Endpoint.open(options)).close();
  };

  function kill(store, fatalCommit) {
    const script = `(${openAndDie})(${JSON.stringify([NEXT_ENTRY, { ...OFFLINE, store }, fatalCommit])})`;
    const { signal, stderr } = spawnSync(process.execPath, ["-e", script], { encoding: "utf8" });
    assert.equal(signal, "SIGKILL", stderr);
  }

  async function postsIn(store) {
    await using endpoint = await Next.open({ ...OFFLINE, store });
    return await texts(endpoint, "agent:bob");
  }

  // CONV-G14
  test("a migration that adds a table recovers from a crash before any of its commits", async () => {
    const seen = [];
    // Two commits create the backup, one adds the table, and one rewrites the rows. The fifth happens as the agent
    // starts.
    for (const fatalCommit of [1, 2, 3, 4, 5]) {
      const store = fileOf(`killed-${fatalCommit}`, withoutTombstones(recordedStore()));
      kill(store, fatalCommit);
      seen.push(await Next.inspect({ store }));
      assert.deepEqual(await postsIn(store), POSTS);
      assert.equal(count(store, "tombstones"), 0);
    }
    assert.deepEqual(seen, ["migrate", "migrate", "migrate", "migrate", "reopen"]);
  });

  test("opening with `readOnly` migrates a snapshot and leaves the file unchanged", async () => {
    const store = fileOf("read", storeWithDrafts(["Dear Bob"]));
    const bytes = fs.readFileSync(store);
    await using endpoint = await Next.open({ ...OFFLINE, store, readOnly: true });
    assert.deepEqual(await texts(endpoint, "agent:bob"), POSTS);
    assert.deepEqual(await endpoint.values.get("drafts/0"), { words: ["Dear", "Bob"] });
    assert.ok(fs.readFileSync(store).equals(bytes));
  });

  test("a failed value migration reports the value's key and releases the store", async () => {
    const store = fileOf("unreadable", storeWithDrafts(["Dear Bob", 7]));
    for (const _ of ["first", "again"])
      await assert.rejects(postsIn(store), { code: "migration-failed", message: /drafts\/1/ });
  });

  // CONV-G14
  test("an interrupted row rewrite can be resumed or rolled back, and locks out the older release", async () => {
    const content = withManyCursors(recordedStore());
    const store = fileOf("rewritten", content);
    kill(store, 5);
    assert.equal(count(store, "transport_cursors"), content.stores.transport_cursors.length - 64);
    assert.deepEqual([await Endpoint.inspect({ store }), await Next.inspect({ store })], ["newer-schema", "migrate"]);
    await Next.rollBackMigration({ store });
    assert.equal(count(store, "transport_cursors"), content.stores.transport_cursors.length);
    assert.equal(await Endpoint.inspect({ store }), "reopen");

    kill(store, 6);
    assert.deepEqual(await postsIn(store), POSTS);
    assert.equal(count(store, "transport_cursors"), 0);
  });
});

describe("store migration in a Durable Object", () => {
  /**
   * Starts the Worker with an object named `alice` whose store contains `content`. The object shows no history, because
   * the rows include no conversation summaries.
   */
  async function objectWith(t, content) {
    const entry = path.join(NEXT, "dist/migrating.js");
    fs.copyFileSync(path.join(root, "tests/support/agent_objects/migrating.js"), entry);
    const objects = await new AgentObjects().listen();
    t.after(() => objects.stop());
    await objects.start(OFFLINE.url, path.relative(root, entry));
    const call = (...args) => objects.call("alice", ...args);
    const rows = rowsOf(content).map(([table, key, bytes]) => [table, key, [...bytes]]);
    await call("plant", content.version, Object.keys(content.stores), rows);
    async function killIn(commit) {
      await assert.rejects(call("open", commit), /planted/);
      await objects.restart();
    }
    return { call, killIn };
  }

  // CONV-G14
  test("a migration adds a table after an object reset, without reading or copying the history", async (t) => {
    const { call, killIn } = await objectWith(t, withoutTombstones(recordedStore()));
    await killIn(1);
    assert.equal(await call("rows", "tombstones"), null);
    assert.deepEqual(await call("open"), [
      "identity_binding",
      "local",
      "outbound_messages",
      "recent_changes",
      "schema_meta",
    ]);
    assert.equal((await call("rows", "certified_records")).length, POSTS.length);
    assert.deepEqual(await call("rows", "tombstones"), []);
    assert.equal(await call("rows", "local", "agent backup"), null);
  });

  // CONV-G14
  test("a row rewrite keeps its progress across object resets", async (t) => {
    const content = withManyCursors(recordedStore());
    const { call, killIn } = await objectWith(t, content);
    const rewritten = async () =>
      content.stores.transport_cursors.length - (await call("rows", "transport_cursors")).length;
    for (const rows of [64, 128]) {
      await killIn(3);
      assert.equal(await rewritten(), rows);
    }
    await call("open");
    assert.equal(await rewritten(), content.stores.transport_cursors.length);
  });

  test("a migration of stored values keeps its progress across an object reset", async (t) => {
    const drafts = Array(900).fill("old");
    const { call, killIn } = await objectWith(t, storeWithDrafts(drafts));
    const migrated = async () => (await call("rows", "local")).filter((text) => text === '{"words":["old"]}').length;
    await killIn(12);
    const afterReset = await migrated();
    assert.ok(afterReset > 0 && afterReset < drafts.length, `${afterReset} are migrated`);
    await call("open");
    assert.equal(await migrated(), drafts.length);
  });
});
