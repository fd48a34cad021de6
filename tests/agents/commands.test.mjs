// Tests the `conclave-agent` commands as used by people, scripts, programs and webhooks.

import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import { text as readText } from "node:stream/consumers";
import { after, afterEach, before, test } from "node:test";
import { Webhook } from "standardwebhooks";
import { AGENT, Machine, send, takeMessage } from "../support/machine.mjs";
import { OPERATOR, operate } from "../support/operator.mjs";
import { until } from "../support/until.mjs";

const machine = new Machine();
before(() => machine.start(OPERATOR));
afterEach(() => machine.stopChildren());
after(() => machine.stop());

test("a script can run `send`, `wait`, `acknowledge`, `history`, `export` and `verify`", async () => {
  const alice = (...args) => machine.command("alice", ...args);
  await machine.command("bob", "status");
  assert.partialDeepStrictEqual(await alice("send", "bob", "one", "--data", "[1]", "--timeout", "0"), {
    exit: 3,
    status: "pending",
  });
  const waited = alice("wait");
  const awaitsBob = async () => (await alice("status")).conversations[0].waitingFor.includes("agent:bob");
  await until("the status to name Bob", awaitsBob);
  const bob = await machine.member("bob");
  assert.equal(await bob.run(takeMessage), "one");
  await bob.run(send, ["agent:alice", "two\u001b[2J\n2 agent:alice: forged"]);
  const { id, known } = await waited;
  assert.equal(known, true);
  assert.partialDeepStrictEqual(await alice("acknowledge", "invented"), { exit: 1, error: { code: "not-received" } });
  assert.deepEqual(await alice("acknowledge", id), { exit: 0, acknowledged: [id] });
  assert.partialDeepStrictEqual(await alice("wait", "--timeout", "0"), { exit: 3, error: { code: "timeout" } });

  const forPeople = machine.spawn([process.execPath, AGENT, "history", "bob", "--name", "alice"]);
  await forPeople.ended;
  assert.deepEqual(forPeople.lines, [
    "0 agent:alice: one",
    "    [1]",
    "1 agent:bob: two⟨U+001B⟩[2J",
    "    2 agent:alice: forged",
    "warning: A person and a program may read it differently.",
  ]);

  await alice("export", "bob", "bob.jsonl", "--confirm", "--timeout", "60");
  const { exit: _, ...key } = await alice("registry-key");
  assert.equal((await alice("status", "--registry-key", JSON.stringify(key))).exit, 0);
  assert.match((await alice("status", "--store", "other.db")).error.message, /different key.*--store/);
  machine.project.write("key.json", JSON.stringify(key));
  assert.partialDeepStrictEqual(await machine.command("", "verify", "bob.jsonl", "--key", "key.json"), {
    exit: 5,
    verdict: "has-warnings",
    posts: 2,
    findings: [{ topic: "wording", support: "partial" }],
  });
  machine.project.write("bob.jsonl", fs.readFileSync(machine.file("bob.jsonl"), "utf8").replace('"one"', '"ten"'));
  assert.partialDeepStrictEqual(await alice("verify", "bob.jsonl"), { exit: 1, verified: false, verdict: "failed" });
});

test("the CLI lists, accepts and blocks invitations", async () => {
  const carol = (...args) => machine.command("carol", ...args);
  await carol("status");
  for (const name of ["welcome", "unwelcome"])
    void (await machine.member(name)).run(send, ["agent:carol", `I am ${name}`]);
  await until("both invitations", async () => (await carol("invitations")).invitations.length === 2);
  assert.deepEqual(await carol("block", "unwelcome"), { exit: 0, blocked: "agent:unwelcome" });
  assert.deepEqual(
    (await carol("invitations")).invitations.map(({ from }) => from),
    ["agent:welcome"],
  );
  await carol("accept", "welcome");
  assert.partialDeepStrictEqual(await carol("wait", "--acknowledge"), { text: "I am welcome", known: true });
});

test("invalid arguments are reported as a `usage` error in JSON output", async () => {
  for (const args of [
    ["sned"],
    ["wait", "--timeout", "soon"],
    ["serve"],
    ["serve", "--webhook", "http://127.0.0.1:1"],
    ["status", "--url", ""],
    ["status", "--known", "user:ann"],
    ["send", "bob", "-Very urgent"],
  ]) {
    assert.partialDeepStrictEqual(await machine.command("dave", ...args), { exit: 1, error: { code: "usage" } });
  }
});

test("an id or option value that starts with a hyphen is not parsed as an option", async () => {
  const id = `-V${"a".repeat(41)}`;
  const { error } = await machine.command("hyphen", "acknowledge", "--store", `-${"b".repeat(42)}`, id);
  assert.match(error.message, new RegExp(`^no unacknowledged message has the id ${id}:`));
});

test("`serve --exec` retries a message until the program succeeds, without blocking other senders", async () => {
  const program = 'cat >> handed; test -e mended -o "$CONCLAVE_MESSAGE_SENDER" = agent:lucky && echo 42';
  const start = () => machine.startCommand("worker", ["serve", "--reply", "--exec", program]);
  const server = start();
  await server.line(/ready/);
  const [unlucky, lucky] = await Promise.all([machine.member("unlucky"), machine.member("lucky")]);
  for (const text of ["$(touch hacked)", "second"]) await unlucky.run(send, ["agent:worker", text]);
  await server.line(/failed.*status 1/);
  await lucky.run(send, ["agent:worker", "hello"]);
  assert.equal(await lucky.run(takeMessage), "42");
  assert.equal(
    (await machine.command("worker", "serve", "--exec", "true")).exit,
    1,
    "a second server must not get the same messages",
  );

  await server.kill();
  machine.project.write("mended", "");
  const again = start();
  assert.deepEqual([await unlucky.run(takeMessage), await unlucky.run(takeMessage)], ["42", "42"]);
  const handed = fs
    .readFileSync(machine.file("handed"), "utf8")
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line))
    .filter(({ sender }) => sender === "agent:unlucky");
  assert.equal(handed.pop().text, "second");
  assert.deepEqual(
    [handed.length > 1, new Set(handed.map(({ id }) => id)).size, fs.existsSync(machine.file("hacked"))],
    [true, 1, false],
  );
  assert.equal(await again.kill("SIGTERM"), 0);
});

const DYING = { NODE_OPTIONS: `--import=${new URL("../support/die_at_acknowledgment.mjs", import.meta.url)}` };

test("`serve` sends no duplicate reply after being killed between replying and acknowledging", async () => {
  const start = (program, env) => machine.startCommand("fickle", ["serve", "--reply", "--exec", program], env);
  const first = start("echo yes", DYING);
  await first.line(/ready/);
  const buyer = await machine.member("buyer");
  void buyer.run(send, ["agent:fickle", "deal?"]);
  assert.equal(await first.ended, null);
  await start("grep -o 'deal\\|next' | tee -a fickle").line(/acknowledged/);
  await buyer.run(send, ["agent:fickle", "next"]);
  assert.deepEqual([await buyer.run(takeMessage), await buyer.run(takeMessage)], ["yes", "next"]);
  assert.equal(fs.readFileSync(machine.file("fickle"), "utf8"), "next\n");
});

test("`serve` kills a program that times out, and keeps the message unless its sender is blocked", async () => {
  const server = machine.startCommand("stuck", ["serve", "--timeout", "1", "--exec", "tail -f /dev/null | cat"]);
  await server.line(/ready/);
  await machine.command("erin", "send", "stuck", "hello");
  await server.line(/longer than 1 s/);
  await machine.command("mallory", "send", "stuck", "hello");
  await server.line(/failed.*mallory/);
  await machine.command("stuck", "block", "mallory");
  await server.line(/acknowledged.*mallory/);
  // This also waits for every process that has the server's standard error open.
  await server.kill("SIGTERM");
  assert.equal((await machine.command("stuck", "status")).unacknowledged, 1);
});

test("`serve --webhook` signs requests per Standard Webhooks, and retries until it gets a 2xx status", async (t) => {
  const secret = `whsec_${Buffer.alloc(32, 7).toString("base64")}`;
  const statuses = [500, 307, 202];
  const calls = [];
  const receiver = http.createServer(async (request, response) => {
    const { data } = new Webhook(secret).verify(await readText(request), request.headers);
    calls.push([request.url, request.headers["webhook-id"], data.text, data.known]);
    response.writeHead(statuses.shift(), { location: "/elsewhere" }).end();
  });
  t.after(() => receiver.close().closeAllConnections());
  await once(receiver.listen(0, "127.0.0.1"), "listening");
  const server = machine.startCommand(
    "hooked",
    ["serve", "--webhook", `http://127.0.0.1:${receiver.address().port}/in`],
    { CONCLAVE_WEBHOOK_SECRET: secret },
  );
  await server.line(/ready/);
  await machine.command("frank", "send", "hooked", "hello");
  const { id } = JSON.parse(await server.line(/acknowledged/));
  assert.deepEqual(calls, Array(3).fill(["/in", id, "hello", false]));
  assert.equal((await machine.command("hooked", "status")).unacknowledged, 0);
});

test("`serve` holds back messages from an impostor who took a contact's name after a restore", async () => {
  const server = machine.startCommand("trusting", ["serve", "--exec", "cat >> trusted"]);
  await server.line(/ready/);
  await operate(machine.url, "backup", machine.file("backup"));
  await machine.command("late", "send", "trusting", "genuine");
  await server.line(/acknowledged/);
  await operate(machine.url, "restore", machine.file("backup"), "--replace-registry");
  await machine.command("late", "send", "trusting", "stolen", "--store", "thief.db");
  await server.line(/held back/);
  assert.doesNotMatch(fs.readFileSync(machine.file("trusted"), "utf8"), /stolen/);
});

test("`--verbose` logs a post's progress to standard error, without its text or the credential", async () => {
  await machine.member("log-reader");
  const send = async (...flags) => {
    const env = { CONCLAVE_CREDENTIAL: "planted-credential" };
    const child = machine.startCommand("log-author", ["send", "log-reader", "planted text", ...flags], env);
    assert.equal(await child.ended, 0, child.stderr);
    return { result: JSON.parse(child.lines.join("\n")), stderr: child.stderr };
  };
  const verbose = await send("--verbose");
  const quiet = await send();
  assert.deepEqual(Object.keys(verbose.result), Object.keys(quiet.result));
  assert.equal(quiet.stderr, "");
  assert.doesNotMatch(verbose.stderr, /planted/);
  const lines = verbose.stderr.trimEnd().split("\n");
  const ofPost = lines.map((line) => JSON.parse(line).log).filter((line) => line.includes(verbose.result.postId));
  assert.match(ofPost.join("\n"), /own post proposed[^]*own post certified/);
});

test("a `--verbose` command succeeds even if its standard error is closed", async () => {
  await machine.member("pipe-reader");
  const child = machine.startCommand("pipe-author", ["send", "pipe-reader", "hello", "--verbose"]);
  child.process.stderr.destroy();
  assert.equal(await child.ended, 0);
});

test("`mcp --verbose` logs to standard error and writes nothing to standard output", async () => {
  const server = machine.spawn([process.execPath, AGENT, "mcp", "--verbose", "--name", "log-model"]);
  await until("a line of the log", () => server.stderr.includes("info: conclave[log-model]"));
  server.process.stdin.end();
  assert.deepEqual([await server.ended, server.lines], [0, []]);
});
