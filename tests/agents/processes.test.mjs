// Tests endpoints in Node, Bun and Deno, and several processes that share one agent.

import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import net from "node:net";
import path from "node:path";
import { after, afterEach, before, test } from "node:test";
import { transformSync } from "esbuild";
import { Machine, Member, RUNTIMES, send, takeMessage, texts } from "../support/machine.mjs";
import { makeProject, OLDEST_NODE, root } from "../support/project.mjs";
import { until } from "../support/until.mjs";

const machine = new Machine();
before(() => machine.start());
afterEach(() => machine.stopChildren());
after(() => machine.stop());

const role = (endpoint) => endpoint.state.role;

for (const [index, [title, runtime]] of Object.entries(RUNTIMES).entries()) {
  test(`${title} exchanges posts, shares an agent with Node in either role, and exits on close`, async () => {
    const name = `runtime-${index}`;
    const friend = `friend-${index}`;
    const [first, other] = await Promise.all([machine.member(name, {}, runtime), machine.member(friend)]);
    await first.run(send, [`agent:${friend}`, "one"]);
    assert.equal(await other.run(takeMessage), "one");

    const second = await machine.member(name);
    assert.deepEqual([await first.run(role), await second.run(role)], ["owner", "attached"]);
    await second.run(send, [`agent:${friend}`, "two"]);
    assert.equal(await first.close(), 0);
    await second.run(send, [`agent:${friend}`, "three"]);

    const third = await machine.member(name, {}, runtime);
    assert.equal(await third.run(role), "attached");
    await assert.rejects(third.run(send, ["agent:nobody-here", "?"]), { name: "ConclaveError", code: "unknown-agent" });
    const heard = third.run(takeMessage);
    await second.kill();
    await other.run(send, [`agent:${name}`, "four"]);
    assert.equal(await heard, "four");
    assert.deepEqual(await third.run(texts, `agent:${friend}`), ["one", "two", "three", "four"]);
    assert.equal(await third.close(), 0);

    fs.writeFileSync(machine.file("letter.txt"), "not a database\n".repeat(100));
    await assert.rejects(machine.member(name, { store: "letter.txt" }, runtime), {
      name: "ConclaveError",
      code: "corrupt",
    });
  });
}

test("on a Node version without node:sqlite, open() fails and names the required version", async () => {
  await assert.rejects(machine.member("early", {}, [OLDEST_NODE]), { code: "store-unavailable", message: /22\.13/ });
});

test("posts that are pending when the owning process is killed are certified once, in order", async () => {
  await (await machine.member("bob")).close();
  const owner = await machine.member("alice");
  const attached = await machine.member("alice");
  const sent = attached.run((endpoint) => Promise.all(["a", "b", "c"].map((text) => endpoint.send("agent:bob", text))));
  await until("the posts to be recorded", () => owner.run((endpoint) => endpoint.state.posts.length === 3));
  await owner.kill();
  await machine.member("bob");
  await sent;
  assert.deepEqual(await attached.run(texts, "agent:bob"), ["a", "b", "c"]);
});

test("only one process consumes messages, and another gets the unacknowledged ones if it is killed", async () => {
  const [owner, sender] = await Promise.all([machine.member("carol"), machine.member("dave")]);
  const reader = await machine.member("carol");
  const seen = owner.run(async (endpoint) => (await endpoint.inbox({ follow: true }).next()).value.id);
  await sender.run(send, ["agent:carol", "hello"]);
  assert.equal(await reader.run(async (endpoint) => (await endpoint.messages().next()).value.id), await seen);
  await assert.rejects(owner.run(takeMessage), { code: "already-listening" });
  await reader.kill();
  assert.equal(await owner.run(takeMessage), "hello");
  assert.deepEqual(await owner.run((endpoint) => Array.fromAsync(endpoint.inbox())), []);
});

test("an open store cannot be opened under another name, opened exclusively or deleted", async () => {
  const owner = await machine.member("erin", { store: "erin.db" });
  await owner.run(() => void process.getBuiltinModule("node:fs").readFileSync("erin.db"));
  fs.symlinkSync("erin.db", machine.file("link.db"));
  await assert.rejects(machine.member("other", { store: "link.db" }), { code: "wrong-store" });
  await assert.rejects(machine.member("erin", { store: "erin.db", share: false }), { code: "store-locked" });
  await assert.rejects(
    owner.run((_, store, { Endpoint }) => Endpoint.deleteStore({ store }), "erin.db"),
    { code: "store-locked" },
  );
});

test("processes close with `newer-schema` when a newer release takes over their store", async (t) => {
  const later = makeProject({ "member.mjs": fs.readFileSync(machine.file("member.mjs")) });
  t.after(later.remove);
  const protocol = fs
    .readFileSync(path.join(root, "web-client/ts/tabs/protocol.ts"), "utf8")
    .replace(/PROTOCOL = \d+/, "PROTOCOL = 1000");
  later.write("node_modules/@conclave/client/dist/tabs/protocol.js", transformSync(protocol, { loader: "ts" }).code);
  const store = machine.file("fiona.db");
  const older = [await machine.member("fiona", { store }), await machine.member("fiona", { store })];
  const options = JSON.stringify({ url: machine.url, name: "fiona", store });
  const newer = machine.spawn([process.execPath, "member.mjs", options], { cwd: later.path }, Member);
  await newer.opened;
  assert.equal(await newer.run(role), "owner");
  for (const member of older) assert.equal(await member.run(async ({ closed }) => (await closed).code), "newer-schema");
  await assert.rejects(machine.member("fiona", { store }), { code: "newer-schema", message: /restart/ });
});

test("an owner with `share: false` ignores malformed messages and a newer release's handshake", async () => {
  const owner = await machine.member("frank", { store: "frank.db", share: false });
  const socket = net.connect(JSON.parse(fs.readFileSync(machine.file("frank.db.owner"))).address).resume();
  socket.write('null\n{"message":7}\n{"message":{"protocol":1000,"kind":"hello"}}\n["no type"]\n');
  await once(socket, "close");
  assert.deepEqual(await owner.run((endpoint) => endpoint.conversations()), []);
});

test("the recipient gets the certified post even if the sender closes right after send()", async () => {
  const listener = await machine.member("grace");
  for (const text of ["one", "two", "three"]) {
    const script = await machine.member("heidi");
    await script.run((endpoint, post) => endpoint.send("agent:grace", post).then(endpoint.close), text);
    assert.equal(await listener.run(takeMessage), text);
  }
});

test("a conversation continues when the clock jumps a day forward or back", async () => {
  const [traveller, other] = await Promise.all([machine.member("ivan"), machine.member("judy")]);
  for (const days of [0, 1, -2]) {
    await traveller.run((_, jump) => {
      const { now } = Date;
      Date.now = () => now() + jump;
    }, days * 86_400_000);
    await traveller.run(send, ["agent:judy", String(days)]);
    assert.equal(await other.run(takeMessage), String(days));
    const stranger = await machine.member(`caller-${days + 2}`);
    await stranger.run(send, ["agent:ivan", "hello"]);
  }
});
