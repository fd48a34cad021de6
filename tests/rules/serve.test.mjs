// @ts-nocheck
// Tests which messages `serve` withholds from its handler. The tests use the simulated year's `World`, so the order of
// events is deterministic.

import assert from "node:assert/strict";
import { test } from "node:test";
import { listDevices, serve } from "../../web-client/ts/app.ts";
import { SOON_MS } from "../support/year/checkers.mjs";
import { Engine } from "../support/year/engine.mjs";
import { createIdentity, seedCrypto } from "../support/year/identity.mjs";
import { Process } from "../support/year/process.mjs";
import { World } from "../support/year/world.mjs";

/**
 * Starts an agent with `serve`, and records its events and the text of each message that it handles. The handler
 * returns `reply`.
 */
function serving(reply) {
  const world = new World({ seed: 1, asksAboutNewDevices: false }, { checkers: {} });
  seedCrypto((bound) => world.time.draw(bound));
  const engine = new Engine(world, createIdentity("server"));
  const { endpoint } = new Process(engine);
  const handled = [];
  const events = [];
  const handler = ({ content }) => (handled.push(content[0].text), reply);
  void serve(endpoint, handler, { onEvent: (event) => events.push(event) });
  const open = (name, user) => new Process(new Engine(world, createIdentity(name, user))).endpoint;
  const post = async (author, text) => {
    void author.send(engine.address, text, { until: "stored" });
    await world.pass(SOON_MS);
  };
  const eventsOf = ({ address }) => events.filter(({ sender }) => sender === address);
  return { world, engine, endpoint, handled, eventsOf, open, post };
}

test("serve() holds messages from a sender with conflicting keys until accept(), but serves others", async () => {
  const { world, engine, endpoint, handled, eventsOf, open, post } = serving();
  const doubtful = open("doubtful");
  engine.emit({ kind: "key-change", address: doubtful.address, keys: ["one key", "another key"] });
  await post(doubtful, "held");
  await post(open("other"), "served");
  assert.deepEqual(handled, ["served"]);
  const [held, ...later] = eventsOf(doubtful);
  assert.deepEqual([held.kind, later], ["held", []]);
  assert.match(held.error.message, /appeared with two keys/);

  void endpoint.accept(doubtful.address);
  await world.pass(SOON_MS);
  assert.deepEqual(handled, ["served", "held"]);
});

test("serve() drops a queued message if the sender's device is retired before it is handled", async () => {
  const slow = Promise.withResolvers();
  const { world, endpoint, handled, eventsOf, open, post } = serving(slow.promise);
  const device = open("stolen", "user:ann");
  await post(open("other"), "occupies the handler");
  await post(device, "queued");

  world.registry.retire(device.address);
  void listDevices(endpoint, "user:ann", { maxAgeMs: 0 });
  await world.pass(SOON_MS);
  slow.resolve();
  await world.pass(SOON_MS);
  assert.deepEqual(handled, ["occupies the handler"]);
  assert.deepEqual(
    eventsOf(device).map(({ kind }) => kind),
    ["dropped", "acknowledged"],
  );
});
