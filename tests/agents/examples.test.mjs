// Runs the examples and the tutorial with the packed `@conclave/agent`, outside the checkout.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { after, afterEach, before, test } from "node:test";
import { Machine } from "../support/machine.mjs";
import { AgentWindow, launch } from "../support/browser.mjs";
import { temporaryFolder } from "../support/deployment.mjs";
import { connect, REVISIONS } from "../support/mcp.mjs";
import { PYTHON, root } from "../support/project.mjs";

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

/** Reads a file of the checkout, with the test's deployment in place of the usual one. */
const read = (file) => fs.readFileSync(path.join(root, file), "utf8").replaceAll("http://127.0.0.1:8787", machine.url);

/** Runs a shell script that does not end by itself, while `work` runs. */
async function whileRunning(script, args, work) {
  const shell = machine.spawn(["sh", "-c", script, "sh", ...args], { detached: true });
  await work(shell).finally(() => process.kill(-shell.process.pid));
}

test("a page, a Node agent and a Python program hold one conversation, which npx exports and verifies in an empty folder", async (t) => {
  const empty = temporaryFolder();
  t.after(empty.remove);
  // With its own cache, npx cannot reuse an earlier build of the archive.
  const options = { cwd: empty.path, env: { CONCLAVE_NAME: "mirror", npm_config_cache: machine.file("cache") } };
  const npx = ["npx", "--yes", `file:${TARBALL}`];
  machine.project.write("agent.ts", read("examples/node-agent/agent.ts"));
  machine.project.write("agent.py", read("examples/python-agent/agent.py"));
  const run = async (...args) => {
    const child = machine.spawn([...npx, ...args, "--json"], options);
    assert.equal(await child.ended, 0, child.stderr);
    return JSON.parse(child.lines[0]);
  };
  await run("status");
  await machine.spawn([process.execPath, "agent.ts", machine.url]).line(/agent:counter is waiting/);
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
  await run("export", "person,counter", "talk.jsonl", "--confirm", "--within", "60");
  const { verified, posts, members } = await run("verify", "talk.jsonl");
  assert.deepEqual([verified, posts, members.sort()], [true, 4, ["agent:counter", "agent:mirror", "agent:person"]]);
});

test("two coding agents find the server through their hosts' files, and a message wakes each", async (t) => {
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

test("the tutorial leads to an answering agent", async () => {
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
