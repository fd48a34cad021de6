// Tests endpoints that run on a host supplied by the caller, as in a Durable Object. Such endpoints share only the
// compiled wasm module.

import assert from "node:assert/strict";
import fs from "node:fs";
import { after, before, test } from "node:test";
import { HOST } from "../../target/client-package/dist/hosts/select_host.js";
import { Endpoint } from "../../target/client-package/dist/index.js";
import { memory } from "../../target/client-package/dist/hosts/node/memory_host.js";
import { Deployment } from "../support/deployment.mjs";

const MODULE = new URL("../../target/client-package/dist/conclave_web_client_bg.wasm", import.meta.url);

let deployment;
let wasm;
before(async () => {
  deployment = await Deployment.start({ shards: 1 });
  wasm = await WebAssembly.compile(fs.readFileSync(MODULE));
});
after(() => deployment?.stop());

/** Creates a host with its own in-memory databases. */
function newHost() {
  const prefix = crypto.randomUUID();
  const methods = ["existing", "upgrade", "remove", "peers", "withLock", "vault", "usage"];
  return Object.fromEntries(
    methods.map((method) => [method, (name, ...rest) => memory[method](prefix + name, ...rest)]),
  );
}

const open = (name, host, options) => Endpoint.open({ url: deployment.url, name, wasm, [HOST]: host, ...options });

test("each endpoint opened on a custom host has its own wasm instance and message reader", async (t) => {
  const instances = t.mock.method(WebAssembly, "instantiate");
  const count = () => instances.mock.calls.filter((call) => call.arguments[0] === wasm).length;
  const host = newHost();
  await (await open("alice", host)).close();
  await using alice = await open("alice", host);
  await using bob = await open("bob", newHost());
  assert.equal(count(), 3);
  const memories = instances.mock.calls.filter((call) => call.arguments[0] === wasm).map((call) => call.result);
  assert.equal(new Set((await Promise.all(memories)).map(({ exports }) => exports.memory)).size, 3);

  // Although both stores have the same name, neither reader takes over from the other.
  const [atAlice, atBob] = [alice, bob].map((endpoint) => endpoint.messages({ takeOver: true }).next());
  await alice.send("agent:bob", "ping");
  await bob.send("agent:alice", "pong");
  assert.deepEqual(
    [(await atBob).value.message.content[0].text, (await atAlice).value.message.content[0].text],
    ["ping", "pong"],
  );
});

test("an endpoint adds no listener to workerd's global scope, which outlives the Durable Object", async (t) => {
  const listeners = [];
  const scope = { WebSocketPair: class {}, addEventListener: (type) => listeners.push(type), removeEventListener() {} };
  Object.assign(globalThis, scope);
  t.after(() => Object.keys(scope).forEach((name) => delete globalThis[name]));
  await using carol = await open("carol", newHost());
  for await (const event of carol.events()) if (event.state === "online") break;
  assert.deepEqual(listeners, []);
});

test("open() releases the store's lock if its last step fails", async () => {
  const host = newHost();
  const failing = {
    ...host,
    storePath() {
      throw new RangeError("planted");
    },
  };
  await assert.rejects(open("dave", failing), { message: "planted" });
  assert.equal(await host.withLock("agent", async () => "free", 30_000), "free");
});

test("an agent can be transferred between two custom hosts", async () => {
  const from = newHost();
  const to = newHost();
  const passphrase = "a long passphrase";
  const file = await (await open("erin", from)).transferOut(passphrase);
  assert.equal(await Endpoint.inspect({ wasm, [HOST]: from }), "moved");
  await using erin = await Endpoint.transferIn(file, passphrase, { wasm, [HOST]: to });
  assert.equal(erin.address, "agent:erin");
});
