// Tests where a store is located and who can read it: in memory, in the home folder, on mount points, and in existing
// files.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { DatabaseSync } from "node:sqlite";
import { after, afterEach, before, test } from "node:test";
import { readAddress } from "../../target/client-package/dist/hosts/node/owner_socket_address.js";
import { Endpoint } from "../../target/client-package/dist/node.js";
import { AGENT, Machine, Member, RUNTIMES, send, takeMessage } from "../support/machine.mjs";

const machine = new Machine();
before(() => machine.start());
afterEach(() => machine.stopChildren());
after(() => machine.stop());

const open = (name, store, options) => Endpoint.open({ url: machine.url, name, store, ...options });
const modeOf = (file) => fs.statSync(file).mode & 0o777;

test("the agent's key is written to the main database file before its name is registered", async () => {
  const store = machine.file("early.db");
  let main;
  const onOpening = ({ phase }) => phase === "registering" && (main = fs.readFileSync(store, "latin1"));
  await using _ = await open("early", store, { onOpening });
  assert.ok(main.includes('"seed"'));
});

const cannotMount = spawnSync("unshare", ["-rm", "true"]).status !== 0 && "this machine allows no mount namespace";

test("a bind-mounted store file is rejected, but a bind-mounted folder works", { skip: cannotMount }, async () => {
  for (const folder of ["host", "in side"]) fs.mkdirSync(machine.file(folder));
  for (const file of ["host/a.db", "in side/a.db"]) machine.project.write(file, "");
  const mounted = (from, to) => {
    const script = `mount --bind '${from}' '${to}' && exec "$0" "$@"`;
    return machine.member("boxed", { store: "in side/a.db" }, ["unshare", "-rm", "sh", "-c", script, process.execPath]);
  };
  await assert.rejects(mounted("host/a.db", "in side/a.db"), {
    code: "store-unavailable",
    message: /mount its folder/,
  });
  await mounted("host", "in side");
});

test("the key is never written to a file that other users can read or have already opened", async (t) => {
  const store = machine.file("prepared.db");
  fs.writeFileSync(store, "");
  fs.chmodSync(store, 0o666);
  const spy = fs.openSync(store);
  t.after(() => fs.closeSync(spy));
  const first = await open("prepared", store);
  const modes = ["", "-wal"].map((ending) => modeOf(store + ending));
  await first.close();
  assert.deepEqual([modes, fs.fstatSync(spy).size], [[0o600, 0o600], 0]);

  fs.chmodSync(store, 0o644);
  await using _ = await open("prepared", store);
  assert.equal(modeOf(store), 0o600);
});

const cannotGiveAway = process.geteuid() !== 0 && "only root can give a file to another user";
const giveAway = (file) => fs.chownSync(file, 65_534, 65_534);

test("a store file owned by another user is rejected and left unchanged, whatever it contains", {
  skip: cannotGiveAway,
}, async () => {
  const empty = (file) => fs.writeFileSync(file, "");
  const emptyDatabase = (file) => {
    using database = new DatabaseSync(file);
    database.exec("VACUUM");
  };
  const cases = [
    ["", empty],
    ["", emptyDatabase],
    ["", async (file) => (await open("given", file)).close()],
    ...["-wal", "-shm", "-journal", ".lock"].map((ending) => [ending, empty]),
  ];
  for (const [index, [ending, make]] of cases.entries()) {
    const store = machine.file(`given-${index}.db`);
    await make(store + ending);
    giveAway(store + ending);
    const bytes = fs.readFileSync(store + ending);
    await assert.rejects(
      open("given", store).then((endpoint) => endpoint.close()),
      { code: "store-unavailable", message: new RegExp(`${index}.db${ending} belongs to another user`) },
    );
    assert.deepEqual(fs.readFileSync(store + ending), bytes);
  }
});

test("readAddress() ignores a socket address whose file and folder belong to another user", {
  skip: cannotGiveAway,
}, async () => {
  const store = machine.file("lured.db");
  await using _ = await open("lured", store);
  for (const part of [path.dirname(readAddress(store)), `${store}.owner`]) giveAway(part);
  assert.equal(readAddress(store), undefined);
});

test("open() rejects a store name or path that contains a lone surrogate", async () => {
  for (const options of [{ storageName: "of \ud800" }, { store: machine.file("of \ud801.db") }])
    await assert.rejects(open("halved", undefined, options), { code: "invalid-options", message: /well-formed/ });
});

for (const [index, title] of ["Node", "Bun"].entries()) {
  test(`in ${title}, in-memory agents can send, share a store and transfer without creating files`, async () => {
    const files = () =>
      fs.readdirSync(machine.file(""), { recursive: true }).filter((name) => /memory|\.db/.test(name));
    const before = files();
    const member = await machine.member(`brief-${index}`, { store: ":memory:" }, RUNTIMES[title]);
    const seen = await member.run(async (first, url, { Endpoint }) => {
      const options = { url, name: `${first.name}-too`, store: ":memory:" };
      const owner = await Endpoint.open(options);
      const attached = await Endpoint.open(options);
      await attached.send(first.address, "one");
      await owner.close();
      await attached.send(first.address, "two");
      const file = await attached.transferOut("a long passphrase");
      await Endpoint.deleteStore(options);
      const arrived = await Endpoint.transferIn(file, "a long passphrase", { store: ":memory:" });
      const { entries } = await arrived.history(first.address);
      await arrived.close();
      return entries.map(({ content }) => content[0].text);
    }, machine.url);
    assert.deepEqual(seen, ["one", "two"]);
    assert.equal(await member.close(), 0);
    assert.deepEqual(files(), before);
    await assert.rejects(open(`brief-${index}`, ":memory:"), { code: "name-taken", message: /memory/ });
  });
}

test("`~` in a store path expands to the home folder, also in `serve` programs and error messages", async () => {
  const env = { HOME: machine.file("home") };
  const program = `cd / && "${process.execPath}" "${AGENT}" status --json`;
  const server = machine.startCommand("homely", ["serve", "--store", "~/a.db", "--reply", "--exec", program], env);
  await server.line(/ready/);
  assert.deepEqual([fs.existsSync(machine.file("home/a.db")), fs.existsSync(machine.file("~"))], [true, false]);
  const visitor = await machine.member("visitor");
  await visitor.run(send, ["agent:homely", "who are you?"]);
  assert.equal(JSON.parse(await visitor.run(takeMessage)).agent, "agent:homely");

  const other = machine.startCommand("homely", ["status"], { ...env, XDG_STATE_HOME: "~/state" });
  await other.ended;
  const { code, message } = JSON.parse(other.stderr).error;
  assert.equal(code, "name-taken");
  assert.match(message, /home\/state\/conclave\/agents\/.*homely\.db.*--store/);
});

test("`wait` records the last delivered message next to the store when the path contains `~`", async () => {
  const env = { HOME: machine.file("noted"), XDG_STATE_HOME: "~/state" };
  assert.equal(await machine.startCommand("noter", ["status"], env).ended, 0);
  const reader = machine.startCommand("noter", ["wait"], env);
  void (await machine.member("writer")).run(send, ["agent:noter", "note this"]);
  assert.equal(await reader.ended, 0);
  assert.equal(fs.globSync("noted/state/conclave/agents/*/noter.db.shown/*", { cwd: machine.file("") }).length, 1);
  assert.ok(!fs.existsSync(machine.file("~")));
});

test("open() rejects a store path with shell variables or another library's URL syntax", async (t) => {
  const folder = process.cwd();
  process.chdir(machine.file(""));
  t.after(() => process.chdir(folder));
  for (const store of [
    "$HOME/a.db",
    "${HOME}/a.db",
    "%APPDATA%/a.db",
    "~bob/a.db",
    "file::memory:",
    "sqlite:///a.db",
  ]) {
    await assert.rejects(
      open("literal", store).then((endpoint) => endpoint.close()),
      { code: "invalid-options" },
      store,
    );
  }
  await (await open("literal", `file://${machine.file("url.db")}`)).close();
  assert.ok(fs.existsSync(machine.file("url.db")));
});

test("processes can share an agent even if TMPDIR is too long for a socket path", async () => {
  const env = { TMPDIR: machine.file("t".repeat(120)) };
  fs.mkdirSync(env.TMPDIR);
  const command = [process.execPath, "member.mjs", JSON.stringify({ url: machine.url, name: "deep" })];
  const owner = machine.spawn(command, { env }, Member);
  await owner.opened;
  const second = await machine.member("deep");
  assert.equal(await second.run((endpoint) => endpoint.state.role), "attached");
  for (const member of [second, owner]) await member.close();
});
