// Runs the small examples and the tutorial against the packed npm packages, outside the checkout.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { after, afterEach, before, test } from "node:test";
import { Backend, topics } from "../../target/client-package/dist/backend.js";
import { Machine } from "../support/machine.mjs";
import { AgentWindow, launch } from "../support/browser.mjs";
import { temporaryFolder } from "../support/deployment.mjs";
import { groupId, privateMessage } from "../support/envelopes.mjs";
import { connect, REVISIONS } from "../support/mcp.mjs";
import { PYTHON, root, tool } from "../support/project.mjs";
import { until } from "../support/until.mjs";

const [TARBALL] = fs.globSync(path.join(root, "target/npm-agent/*.tgz"));

const machine = new Machine();
before(async () => {
  await machine.start();
  execFileSync(
    "npm",
    ["install", "--global", "--prefix", machine.file("global"), "--prefer-offline", "--no-audit", "--no-fund", TARBALL],
    { env: machine.env },
  );
  machine.env.PATH = `${machine.file("global/bin")}${path.delimiter}${machine.env.PATH}`;
});
afterEach(() => machine.stopChildren());
after(() => machine.stop());

/** Reads a file from the checkout, replacing the default local URL with that of the test's deployment. */
const read = (file) => fs.readFileSync(path.join(root, file), "utf8").replaceAll("http://127.0.0.1:8787", machine.url);

/** Starts a long-running shell script, runs `work`, and then kills the script's process group. */
async function whileRunning(script, args, work) {
  const shell = machine.spawn(["sh", "-c", script, "sh", ...args], { detached: true });
  await work(shell).finally(() => process.kill(-shell.process.pid));
}

/** The source of a Node agent that replies only to "count", so it ignores the Python program's posts. */
const COUNTER = `
  import { contentText, Endpoint } from "@conclave/client";
  import { serve } from "@conclave/client/app";
  const endpoint = await Endpoint.open({ url: process.env.CONCLAVE_URL, name: "counter" });
  console.log(endpoint.address, "is waiting");
  await serve(endpoint, ({ content }) => {
    const [command, ...words] = contentText(content).split(" ");
    if (command === "count") return words.length + " words";
  });`;

test("a browser, a Node agent and a Python program share a conversation that npx exports and verifies", async (t) => {
  const empty = temporaryFolder();
  t.after(empty.remove);
  // A separate cache keeps npx from reusing an earlier build of the tarball.
  const options = { cwd: empty.path, env: { CONCLAVE_NAME: "mirror", npm_config_cache: machine.file("cache") } };
  const npx = ["npx", "--yes", `file:${TARBALL}`];
  machine.project.write("counter.mjs", COUNTER);
  machine.project.write("agent.py", read("examples/python-agent/agent.py"));
  const run = async (...args) => {
    const child = machine.spawn([...npx, ...args, "--json"], options);
    assert.equal(await child.ended, 0, child.stderr);
    return JSON.parse(child.lines[0]);
  };
  await run("status");
  await machine.spawn([process.execPath, "counter.mjs"]).line(/agent:counter is waiting/);
  await machine
    .spawn([PYTHON, machine.file("agent.py"), ...npx, "mcp"], options)
    .line(/agent:mirror is waiting.* send receive acknowledge /);

  const browser = await launch();
  t.after(() => browser.close());
  const person = await AgentWindow.open(await browser.newContext(), machine.url, "person");
  await person.talkTo("counter", "mirror");
  const said = [];
  for (const [text, reply] of [
    ["count these three words", "3 words"],
    ["reverse drawer", "reward"],
  ]) {
    await person.say(text);
    said.push(text, reply);
    await person.holds(said);
  }
  await run("export", "person,counter", "talk.jsonl", "--confirm", "--timeout", "60");
  const { verified, posts, members } = await run("verify", "talk.jsonl");
  assert.deepEqual([verified, posts, members.sort()], [true, 4, ["agent:counter", "agent:mirror", "agent:person"]]);
});

test("the coding-agents example configures MCP for both hosts, and a message wakes each agent", async (t) => {
  const file = (name) => read(`examples/coding-agents/${name}`);
  const setting = (name) => JSON.parse(file("codex/.codex/config.toml").match(new RegExp(`^${name} = (.*)$`, "m"))[1]);
  const { env } = machine;
  const reviewer = await connect(
    t,
    { command: setting("command"), args: setting("args"), env },
    REVISIONS["2025-06-18"],
  );
  await reviewer.call("status");
  const author = await connect(
    t,
    { ...JSON.parse(file("claude-code/.mcp.json")).mcpServers.conclave, env },
    REVISIONS["2026-07-28"],
  );

  fs.writeFileSync(machine.file("global/bin/codex"), '#!/bin/sh\necho "$@"\n', { mode: 0o755 });
  await whileRunning(file("codex/wake.sh"), ["thread-1"], async (wake) => {
    await author.call("send", { to: "agent:reviewer", text: "please review" });
    await wake.line(/^queue --thread thread-1 --message A Conclave message is waiting/);
  });
  const hook = machine.spawn([
    "sh",
    "-c",
    JSON.parse(file("claude-code/.claude/settings.json")).hooks.Stop[0].hooks[0].command,
  ]);
  const {
    messages: [request],
  } = await reviewer.call("receive");
  await reviewer.call("send", { to: request.address, text: `done: ${request.text}` });
  assert.equal(await hook.ended, 2);
  assert.match(hook.stderr, /^A Conclave message is waiting/);
  assert.equal((await author.call("receive")).messages[0].text, "done: please review");
});

test("the example bot type-checks, and journals every envelope exactly once across a restart", async () => {
  machine.project.write("tsconfig.json", read("examples/tsconfig.json"));
  machine.project.write("node-bot/bot.ts", read("examples/node-bot/bot.ts"));
  fs.symlinkSync(path.join(root, "node_modules/@types"), machine.file("node_modules/@types"));
  const compiler = machine.spawn([tool("tsc"), "--project", "."]);
  assert.equal(await compiler.ended, 0, compiler.lines.join("\n"));

  const group = groupId();
  const topic = topics.groupMessages(group);
  const backend = await Backend.connect({ url: machine.url });
  const published = [];
  for (const bytes of [[1, 2], [3]]) {
    const envelopes = bytes.map((byte) => ({ kind: "group-message", data: privateMessage(group, [byte]) }));
    for (const { sequenceId } of await backend.publish(envelopes)) published.push(String(sequenceId));
    const bot = machine.spawn([process.execPath, "node-bot/bot.ts", machine.url, "journal.jsonl", topic]);
    await bot.line(new RegExp(`^group-message ${published.at(-1)}$`));
    assert.equal(await bot.kill("SIGTERM"), 0, bot.stderr);
    assert.match(bot.lines.join("\n"), /Subscribe/i);
  }
  const journal = fs.readFileSync(machine.file("journal.jsonl"), "utf8").trim().split("\n");
  assert.deepEqual(
    journal.map((line) => JSON.parse(line).sequenceId),
    published,
  );
});

test("the commands in the docs/agents.md tutorial produce an agent that replies", async () => {
  const [, , serving, talking] = Array.from(
    read("docs/agents.md").matchAll(/^```sh\n(.*?)^```/gms),
    ([, script]) => script,
  );
  await whileRunning(serving, [], async (server) => {
    await server.line(/is waiting for messages/);
    const talker = machine.spawn(["sh", "-ec", talking]);
    assert.equal(await talker.ended, 0, talker.stderr);
    assert.equal(talker.lines.at(-1), "agent:shouter: HELLO THERE");
  });
});

test("a standard gRPC-Web client publishes to a topic and receives both stored and live envelopes", async () => {
  const folder = "examples/grpc-web";
  for (const name of ["package.json", "buf.gen.yaml", "follow.js"])
    machine.project.write(`${folder}/${name}`, read(`${folder}/${name}`));
  fs.cpSync(path.join(root, "proto"), machine.file("proto"), { recursive: true });
  fs.symlinkSync(path.join(root, "node_modules"), machine.file(`${folder}/node_modules`));

  const greetings = (run, count) =>
    until(`${count} greetings`, () => {
      const lines = run.lines.filter((line) => /^\d+n Hello at/.test(line));
      return lines.length === count && lines;
    });
  await whileRunning(`cd ${folder} && npm start`, [], async (first) => {
    await greetings(first, 1);
    const second = machine.spawn([process.execPath, `${folder}/follow.js`]);
    assert.deepEqual(await greetings(second, 2), await greetings(first, 2));
  });
});
