// Tests the SQLite file store: the shared store test suite, migrations, and file and disk failures.

import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import fs from "node:fs";
import { DatabaseSync } from "node:sqlite";
import { after, afterEach, before, describe, test } from "node:test";
import { pathToFileURL } from "node:url";
import { conversation } from "../../target/client-package/dist/app.js";
import { SqliteDatabase } from "../../target/client-package/dist/hosts/node/database.js";
import { fileBacking } from "../../target/client-package/dist/hosts/node/sqlite_backing.js";
import { files } from "../../target/client-package/dist/hosts/node/host.js";
import { Endpoint } from "../../target/client-package/dist/node.js";
import { decodeKey, encodeKey } from "../../target/client-package/dist/hosts/sql_keys.js";
import * as suite from "../../target/store-suite/index.js";
import { launch } from "../support/browser.mjs";
import { Machine, send, takeMessage, texts } from "../support/machine.mjs";
import { writeNextRelease } from "../support/next_release.mjs";
import { recordedStore, rowsOf } from "../support/stores.mjs";
import { until } from "../support/until.mjs";

suite.initSync({ module: fs.readFileSync(new URL("../../target/store-suite/index_bg.wasm", import.meta.url)) });

const machine = new Machine();
before(() => machine.start());
afterEach(() => machine.stopChildren());
after(() => machine.stop());

const OFFLINE = { url: "http://127.0.0.1:1", name: "alice", confirmAddress: true };
const openOffline = (store, release = Endpoint) => release.open({ ...OFFLINE, store });

/** Writes the recorded store fixture to a file after applying `change` to its tables, and returns the file's path. */
function recordedFile(name, change = () => undefined) {
  const { version, stores } = recordedStore();
  change(stores);
  SqliteDatabase.upgrade(fileBacking(machine.file(name)), version, Object.keys(stores), rowsOf({ stores })).close();
  return machine.file(name);
}

function execute(file, sql) {
  using database = new DatabaseSync(file);
  database.exec(sql);
}

describe("the shared store suite on a SQLite file", () => {
  before(() => {
    const at = (name) => files.storeAt(machine.file(name));
    suite.set_database_provider({
      existing: (name) => files.existing(at(name)),
      upgrade: (name, ...rest) => files.upgrade(at(name), ...rest),
    });
  });

  for (const name of suite.storeSuiteCases()) {
    test(name.replaceAll("_", " "), async (t) => {
      globalThis.fillDiskForNextBatch = () => {
        const { prototype } = process.getBuiltinModule("node:sqlite").StatementSync;
        const { all } = prototype;
        let rows = 0;
        // Simulate a full disk by throwing once, on the second insert of the next batch.
        const { mock } = t.mock.method(prototype, "all", function (...values) {
          if (!this.sourceSQL.startsWith("INSERT") || (rows += 1) < 2) return all.apply(this, values);
          mock.restore();
          throw new Error("database or disk is full");
        });
      };
      assert.equal(await suite.runStoreSuiteCase(name), true);
    });
  }
});

test("key encoding preserves sort order, and decoding a malformed key fails with `corrupt`", () => {
  const keys = [
    [],
    [0],
    [0, "a"],
    [255],
    [256],
    [2 ** 53 - 1],
    [""],
    ["a"],
    ["a", 9],
    ["a", 10],
    ["a", ""],
    ["a-"],
    ["b"],
    ["é"],
  ];
  assert.deepEqual(keys.toReversed().map(encodeKey).sort(Buffer.compare).map(decodeKey), keys);
  for (const stored of ["text", Uint8Array.of(0), Uint8Array.of(1, 0), Uint8Array.of(2, 97)])
    assert.throws(() => decodeKey(stored), { code: "corrupt" });
});

describe("migration to a simulated next release", () => {
  let Next;
  before(async () => {
    writeNextRelease(machine.file("next-release"));
    Next = (await import(pathToFileURL(machine.file("next-release/dist/node.js")))).Endpoint;
  });

  // CONV-G14
  test("a file-backed store from the recorded fixture keeps its history when it is migrated", async () => {
    const store = recordedFile("recorded.db");
    assert.equal(await Endpoint.inspect({ store }), "reopen");
    assert.equal(await Next.inspect({ store }), "migrate");
    const endpoint = await openOffline(store, Next);
    assert.deepEqual(await texts(endpoint, "agent:bob").finally(endpoint.close), ["one", "two", "three", "four"]);
    assert.equal(await Next.inspect({ store }), "reopen");
    assert.equal(await Endpoint.inspect({ store }), "newer-schema");
    await assert.rejects(Next.rollBackMigration({ store }), { code: "not-found" });
    await Next.deleteStore({ store });
    assert.equal(await Next.inspect({ store }), "create");
    assert.deepEqual(
      fs.readdirSync(machine.file("")).filter((name) => name.startsWith("recorded")),
      ["recorded.db.lock"],
    );
  });

  // CONV-G14
  test("migrating a store with a forged post fails, and can be rolled back", async () => {
    const store = recordedFile("forged.db", (stores) => {
      const third = Buffer.from(stores.certified_records[2][1], "base64url");
      third.write("THREE", third.indexOf("three"));
      stores.certified_records[2][1] = third.toString("base64url");
    });
    await assert.rejects(
      openOffline(store, Next),
      (error) => error.code === "migration-failed" && error.cause.code === "corrupt",
    );
    await Next.rollBackMigration({ store });
    assert.equal(await Next.inspect({ store }), "migrate");
  });
});

const VALUES_VERSION_KEY = `x'${Buffer.from(encodeKey(["note-version"])).toString("hex")}'`;
const setValuesVersion = (file, version) =>
  execute(file, `REPLACE INTO local VALUES (${VALUES_VERSION_KEY}, CAST('{"version":${version}}' AS BLOB))`);
const setLayout = (file, layout) =>
  execute(file, `UPDATE schema_meta SET value = CAST(json_set(CAST(value AS TEXT), '$.version', ${layout}) AS BLOB)`);

for (const [what, code, damage] of [
  [
    "another program's database",
    "incompatible",
    (file) => execute(file, "PRAGMA application_id = 7; PRAGMA journal_mode = DELETE"),
  ],
  ["a newer release's store", "newer-schema", (file) => setLayout(file, 99)],
  ["a store with a newer release's values", "newer-schema", (file) => setValuesVersion(file, 99)],
  ["a store from before the baseline", "pre-reset", (file) => setLayout(file, 8)],
  ["a store with values from before the baseline", "pre-reset", (file) => setValuesVersion(file, 4)],
  [
    "an old store whose values have no version",
    "pre-reset",
    (file) => {
      setLayout(file, 4);
      execute(file, `DELETE FROM local WHERE key = ${VALUES_VERSION_KEY}`);
    },
  ],
  ["a key without its history", "agent-lost", (file) => execute(file, "DROP TABLE certified_records")],
  ["half a file", "corrupt", (file) => fs.truncateSync(file, fs.statSync(file).size / 2)],
]) {
  test(`opening ${what} fails with ${code} and leaves the file unchanged`, async () => {
    const store = recordedFile(`${what}.db`);
    damage(store);
    const bytes = fs.readFileSync(store);
    await assert.rejects(openOffline(store), { name: "ConclaveError", code });
    if (code === "pre-reset") await assert.rejects(Endpoint.open({ ...OFFLINE, store, readOnly: true }), { code });
    assert.equal(await Endpoint.inspect({ store }).catch((error) => error.code), code);
    assert.ok(fs.readFileSync(store).equals(bytes));
  });
}

test("a post that 0.9.0's chat had saved has a row after the upgrade", async () => {
  const store = recordedFile("saved post.db");
  const saved = { text: "the receipt", reachedUpTo: { position: -1, hash: null }, fileNames: ["a.jpg"], lock: "a b" };
  {
    await using endpoint = await openOffline(store);
    await endpoint.values.put("conversations/unsent/agent:bob", [saved]);
  }
  setValuesVersion(store, 5);
  await using endpoint = await openOffline(store);
  assert.partialDeepStrictEqual((await conversation(endpoint, "agent:bob").load()).rows.at(-1), {
    text: "the receipt",
    status: "failed",
    outbox: { state: "interrupted", fileNames: ["a.jpg"] },
  });
  assert.deepEqual(await endpoint.values.list("conversations/unsent/"), []);
});

test("a store's files are private to their owner, and names cannot escape the state folder", async () => {
  await machine.member("careful");
  const found = fs.readdirSync(machine.file("state/conclave/agents"), { recursive: true });
  assert.ok(
    found.some((name) => name.endsWith("careful.db-wal")),
    String(found),
  );
  for (const name of found)
    assert.equal(fs.statSync(machine.file(`state/conclave/agents/${name}`)).mode & 0o077, 0, name);
  assert.match(await files.defaultStore("..", "", "../A"), /conclave\/agents\/%2e%2e\/%2e\.%2f%41\.db$/);
});

test("a forgotten conversation leaves no text in the file's free pages", async () => {
  const store = machine.file("forgetful.db");
  const open = (name, store) => Endpoint.open({ url: machine.url, name, store });
  const isInFile = () => fs.readFileSync(store).includes("my diagnosis");
  await using patient = await open("patient", ":memory:");
  {
    await using clinic = await open("clinic", store);
    // The text must fill whole pages, because SQLite handles a freed page differently from freed space within a page.
    await patient.send(clinic.address, "my diagnosis ".repeat(2_000));
    await until("the certified post", async () => (await texts(clinic, patient.address)).length === 1);
  }
  assert.ok(isInFile());
  {
    await using clinic = await open("clinic", store);
    await clinic.forget(patient.address);
  }
  assert.ok(!isInFile());
});

test("opening a store in a read-only folder fails with an error that names the folder", async () => {
  fs.mkdirSync(machine.file("shelf"), { mode: 0o500 });
  const member = await machine.member("reader");
  const opening = member.run((_, url, { Endpoint }) => {
    // Drop privileges, because root bypasses file permissions.
    if (process.getuid() === 0) process.setuid(65_534);
    return Endpoint.open({ url, name: "reader", store: "shelf/reader.db" });
  }, machine.url);
  await assert.rejects(opening, { code: "store-unavailable", message: /shelf.*permissions/ });
});

// CONV-N03
test("a full disk fails with `quota-exceeded`, and the agent recovers once space is available", async () => {
  const [writer, other] = await Promise.all([machine.member("writer"), machine.member("other")]);
  await writer.run(send, ["agent:other", "before"]);
  await writer.run(() => {
    // SQLite reports reaching `max_page_count` as a full disk.
    const { prototype } = process.getBuiltinModule("node:sqlite").DatabaseSync;
    const { exec } = prototype;
    prototype.exec = function limited(sql) {
      return exec.call(this, `PRAGMA max_page_count = 1; ${sql}`);
    };
  });
  const posts = (endpoint) =>
    Promise.all(Array.from({ length: 8 }, () => endpoint.send("agent:other", "x".repeat(30_000))));
  await assert.rejects(writer.run(posts), ({ code, causeCode }) => (causeCode ?? code) === "quota-exceeded");
  await writer.close();
  const again = await machine.member("writer");
  await again.run(send, ["agent:other", "after"]);
  assert.deepEqual(
    (await again.run(texts, "agent:other")).filter((text) => text[0] !== "x"),
    ["before", "after"],
  );
  assert.equal(await other.run(takeMessage), "before");
});

const canMount = spawnSync("unshare", ["-Urm", "mount", "-t", "tmpfs", "disk", "/mnt"]).status === 0;

// CONV-N03
test("writing and opening fail with `quota-exceeded` on a real file system that is full", {
  skip: !canMount && "no mount namespace",
}, () => {
  const folder = new URL("../../target/client-package/dist/hosts/node/", import.meta.url);
  const script = `
    import fs from "node:fs";
    import { SqliteDatabase } from "${folder}database.js";
    import { fileBacking } from "${folder}sqlite_backing.js";
    const create = (name) => SqliteDatabase.upgrade(fileBacking("/mnt/" + name), 1, ["rows"], []);
    const write = (database) => database.transact(true, ["rows"], [], () => [["rows", [1], new Uint8Array(30_000)]]);
    const reopen = () => write(SqliteDatabase.existing(fileBacking("/mnt/closed")));
    const attempt = (work) => Promise.try(work).then(() => console.log("ok"), ({ code }) => console.log(code));
    const open = create("open");
    create("closed").close();
    await fs.promises.writeFile("/mnt/filler", new Uint8Array(2 ** 21)).catch(({ code }) => console.log(code));
    for (const work of [() => write(open), reopen, () => create("new")]) await attempt(work);
    fs.rmSync("/mnt/filler");
    for (const work of [() => write(open), reopen]) await attempt(work);`;
  const command = 'mount -t tmpfs -o size=1m disk /mnt && "$0" --input-type=module -e "$1"';
  const said = execFileSync("unshare", ["-Urm", "sh", "-c", command, process.execPath, script], { encoding: "utf8" });
  assert.deepEqual(said.trim().split("\n"), ["ENOSPC", ...Array(3).fill("quota-exceeded"), "ok", "ok"]);
});

test("a database connection cannot write after another one has written or its file is deleted", async () => {
  const file = machine.file("fenced.db");
  const write = (database) =>
    database.transact(true, ["rows"], [], () => [["rows", [crypto.randomUUID()], Uint8Array.of()]]);
  const first = SqliteDatabase.upgrade(fileBacking(file), 1, ["rows"], []);
  const second = SqliteDatabase.existing(fileBacking(file));
  await write(second);
  await assert.rejects(write(first), { code: "closed" });
  await write(second);
  fs.rmSync(file);
  await assert.rejects(write(second), { code: "closed" });
  for (const database of [first, second]) database.close();
});

test("an endpoint closes with `key-used-elsewhere` when a copy of its store sends a post", async () => {
  await machine.member("witness");
  const first = await machine.member("twin", { store: "original/twin.db" });
  await first.run(send, ["agent:witness", "one"]);
  await first.close();
  fs.cpSync(machine.file("original"), machine.file("copy"), { recursive: true });
  const [original, copy] = await Promise.all(
    ["original", "copy"].map((folder) => machine.member("twin", { store: `${folder}/twin.db` })),
  );
  void copy.run(send, ["agent:witness", "two"]);
  assert.equal(await original.run(async (endpoint) => (await endpoint.closed).code), "key-used-elsewhere");
});

test("an agent can be transferred from a file to a browser and back with its history", async (t) => {
  const passphrase = "there and back again";
  await machine.member("resident");
  const options = { url: machine.url, store: machine.file("nomad.db") };
  const first = await Endpoint.open({ ...options, name: "nomad" });
  await first.send("agent:resident", "from a file");
  const outward = [...(await (await first.transferOut(passphrase)).bytes())];
  await assert.rejects(Endpoint.open({ ...options, name: "nomad" }), { code: "moved" });

  const browser = await launch();
  t.after(() => browser.close());
  const page = await browser.newPage();
  await page.goto(`${machine.url}/favicon.svg`);
  const homeward = await page.evaluate(
    async ([bytes, secret]) => {
      const endpoint = await (await import("/client/index.js")).Endpoint.transferIn(Uint8Array.from(bytes), secret);
      await endpoint.send("agent:resident", "from a page");
      return [...new Uint8Array(await (await endpoint.transferOut(secret)).arrayBuffer())];
    },
    [outward, passphrase],
  );

  await using back = await Endpoint.transferIn(Uint8Array.from(homeward), passphrase, options);
  await back.send("agent:resident", "home again");
  assert.deepEqual(await texts(back, "agent:resident"), ["from a file", "from a page", "home again"]);
});
