// Tests that `--accept none` restricts the process it is passed to, regardless of which senders the agent's other
// processes have admitted.

import assert from "node:assert/strict";
import fs from "node:fs";
import { after, afterEach, before, test } from "node:test";
import { AGENT, Machine, send } from "../support/machine.mjs";
import { connect, REVISIONS } from "../support/mcp.mjs";
import { until } from "../support/until.mjs";

const machine = new Machine();
before(() => machine.start());
afterEach(() => machine.stopChildren());
after(() => machine.stop());

const members = (...names) => Promise.all(names.map((name) => machine.member(name)));
const handed = (file) =>
  fs
    .readFileSync(machine.file(file), "utf8")
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line).text);

test("`--accept none` limits `serve` and `mcp` to known agents even if another process accepts anyone", async (t) => {
  const [open, bob, mallory, answered] = await members("guarded", "bob", "mallory", "answered");
  await mallory.run(send, ["agent:guarded", "before the start"]);
  await answered.run(send, ["agent:guarded", "known by a reply"]);
  await open.run(send, ["agent:answered", "an automatic reply"]);

  const options = ["--accept", "none", "--known", "bob"];
  const server = machine.startCommand("guarded", ["serve", ...options, "--reply", "--exec", "cat >> guarded; echo ok"]);
  await server.line(/ready/);
  await mallory.run(send, ["agent:guarded", "after the start"]);
  await bob.run(send, ["agent:guarded", "from bob"]);
  await server.line(/acknowledged.*bob/);
  assert.deepEqual(handed("guarded"), ["from bob"]);

  await bob.run(send, ["group:guarded,mallory", "meet mallory"]);
  await server.line(/reply-dropped.*mallory/);
  assert.match(server.stderr, /messages from agent:mallory are held back/);
  await server.kill("SIGTERM");

  const mcp = { command: process.execPath, args: [AGENT, "mcp", "--name", "guarded", ...options] };
  const { call } = await connect(t, { ...mcp, env: machine.env, stderr: "ignore" }, REVISIONS["2026-07-28"]);
  assert.deepEqual((await call("receive", { wait_seconds: 0, from: "mallory" })).messages, []);
  assert.doesNotMatch(JSON.stringify(await call("status")), /mallory|answered/);
  for (const [tool, input] of [
    ["send", { to: "mallory", text: "a secret" }],
    ["send", { to: "bob,mallory", text: "a secret" }],
    ["history", { address: "mallory" }],
  ]) {
    await assert.rejects(call(tool, input), { code: "not-accepted" });
  }
  assert.equal((await call("send", { to: "bob", text: "hello" })).status, "certified");
  const known = await open.run(async (endpoint) => (await endpoint.contacts()).map(({ agent }) => agent).sort());
  assert.deepEqual(known, ["agent:answered", "agent:bob"]);
});

test("`--accept none` holds back a stranger's messages until accepted, then delivers them in order", async () => {
  const [open, friend, carol] = await members("choosy", "friend", "carol");
  await open.run((endpoint) => endpoint.accept("agent:friend"));
  for (const text of ["one", "two"]) await carol.run(send, ["agent:choosy", text]);
  const server = machine.startCommand("choosy", ["serve", "--accept", "none", "--exec", "cat >> choosy"]);
  await friend.run(send, ["agent:choosy", "friendly"]);
  await server.line(/acknowledged.*friend/);
  assert.deepEqual(handed("choosy"), ["friendly"]);
  await open.run((endpoint) => endpoint.accept("agent:carol"));
  await server.line(/acknowledged.*carol/);
  await carol.run(send, ["agent:choosy", "three"]);
  await until("all messages", () => handed("choosy").length === 4);
  assert.deepEqual(handed("choosy"), ["friendly", "one", "two", "three"]);
});

test("`wait` returns a known sender's message before earlier messages from strangers", async () => {
  const names = ["early", "later", "dear"];
  const [open, ...senders] = await members("busy", ...names);
  await open.run((endpoint) => endpoint.accept("agent:dear"));
  for (const [index, sender] of senders.entries()) await sender.run(send, ["agent:busy", names[index]]);
  await until("the inbox", () => open.run(async (endpoint) => (await Array.fromAsync(endpoint.inbox())).length === 3));
  assert.equal((await machine.command("busy", "wait")).text, "dear");
});

test("`status` lists a known agent's conversation before those of strangers", async () => {
  const [open, ...senders] = await members("popular", "fan-a", "fan-b", "fan-c");
  for (const sender of senders) await sender.run(send, ["agent:popular", "hello"]);
  const friend = await open.run(async (endpoint) => {
    const { address } = (await endpoint.conversations()).at(-1);
    await endpoint.accept(address);
    return address;
  });
  const { conversations } = await machine.command("popular", "status");
  assert.equal(conversations[0].address, friend);
});
