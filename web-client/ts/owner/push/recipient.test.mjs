// Tests the client's `PushRecipient` against a model of the backend, with crashes, lost responses and restores from
// backup.

import assert from "node:assert/strict";
import { test } from "node:test";
import { PushRecipient, RENEW_MS } from "./recipient.ts";
import { CallFailure, localStatus } from "../../backend/transport/status.ts";
import { seededRandom } from "../../../../tests/support/random.mjs";

const EPOCH_MS = 30 * 86_400_000;
const WEBHOOK = { kind: "webhook", url: "https://bot.example/a" };
const BROWSER = {
  kind: "browser",
  url: "https://push.example/a",
  p256dh: "AA",
  auth: "AA",
  title: "t",
  navigate: "https://app.example/",
  requests: false,
};

const text = (bytes) => Buffer.from(bytes).toString("base64url");
const topic = (number) => text(`topic ${number}`);
const range = (count) => Array.from({ length: count }, (_, number) => topic(number));
const rejection = (code) => new CallFailure({ ...localStatus(code, "planted"), isFromServer: true });

/** A model of a store, an engine's list of topics, and a backend that holds at most one recipient. */
class World {
  row;
  rounds = new Map();
  instance = "first";
  wanted = [];
  nowMs = 600.5 * EPOCH_MS;
  /**
   * The fake backend's push registration, as `{ url, topics }`, where `topics` maps each topic to the first epoch of
   * its keys.
   */
  backend;
  topicsMax = Infinity;
  calls = [];
  dropped = 0;
  /** A fault injection hook that runs before and after each write and call, and may throw. */
  fault = () => undefined;

  open() {
    const recipient = new PushRecipient(this.row, {
      store: async (row, rounds) => {
        this.fault();
        this.row = row;
        for (const [name, round] of rounds)
          if (round === undefined) this.rounds.delete(name);
          else this.rounds.set(name, round);
        this.fault();
      },
      readGenerations: async (names) => new Map([...this.rounds].filter(([name]) => names.includes(name))),
      routerInstance: () => this.instance,
      call: async ({ path }, request) => {
        const method = path.split("/").at(-1);
        this.calls.push(method);
        this.fault(method);
        const answer = this.#serve(method, request);
        this.fault();
        return answer;
      },
      now: () => this.nowMs,
      onDropped: () => (this.dropped += 1),
    });
    // Wrap `update` so that by default it syncs the subscriptions of all topics, not just a subset.
    const update = recipient.update.bind(recipient);
    const look = (names, stored) => async () => ({
      listed: names.map((name) => [name, text("key")]),
      covers: () => stored === this.rounds,
      stored,
    });
    return Object.assign(recipient, {
      update: (names = this.wanted, stored = this.rounds) => update(look(names, stored)),
    });
  }

  async enabled(target) {
    const recipient = this.open();
    await recipient.enable(target);
    assert.equal(await recipient.update(), undefined);
    this.calls = [];
    return recipient;
  }

  get topics() {
    return [...this.backend.topics.keys()].sort();
  }

  #serve(method, { recipientId, recipientSecret, endpoint, delivery, adds, removes }) {
    const stored = JSON.parse(this.row ?? "{}");
    assert.deepEqual(
      [text(recipientId), text(recipientSecret)],
      [stored.id, stored.secret],
      "the id and the secret are stored before any call",
    );
    if (method === "Register")
      return (this.backend = { topics: new Map(), ...this.backend, url: endpoint ?? delivery.value.url });
    if (this.backend === undefined) throw rejection("not-found");
    if (method === "Unregister") return (this.backend = undefined);
    assert.ok(adds.length + removes.length <= 1_000);
    const topics = new Map(this.backend.topics);
    for (const remove of removes) topics.delete(text(remove));
    for (const add of adds) topics.set(text(add.topic), Number(add.hmacEpochBase));
    if (topics.size > this.topicsMax) throw rejection("resource-exhausted");
    this.backend = { ...this.backend, topics };
    return topics.size;
  }
}

// PUSH-201, PUSH-238, PUSH-260, PUSH-265
test("one update repairs the subscriptions after any mix of crashes, lost responses and restores", async () => {
  for (let seed = 1; seed <= 300; seed += 1) {
    const world = new World();
    const draw = seededRandom(seed);
    let recipient = world.open();
    const changes = [
      () => recipient.enable([WEBHOOK, { ...WEBHOOK, url: "https://bot.example/b" }][draw(2)]),
      () => recipient.enable(WEBHOOK),
      () => recipient.disable(),
      () => (world.wanted = range(6).filter(() => draw(2) === 0)),
      () => (world.wanted = range(6).filter(() => draw(2) === 0)),
      () => (world.nowMs += draw(2) * EPOCH_MS),
      () => (world.backend = undefined),
      () => (world.instance = `instance ${draw(3)}`),
      // Simulate restoring an old backup that contains a topic that the client has long since forgotten.
      () =>
        world.backend?.topics.size === world.wanted.length &&
        !world.backend.topics.has(topic(9)) &&
        world.backend.topics.set(topic(9), 0),
    ];
    world.fault = () => {
      if (draw(10) === 0) throw new RangeError("planted");
    };
    for (let step = 0; step < 20; step += 1) {
      try {
        await changes[draw(changes.length)]();
        await recipient.update();
      } catch (error) {
        assert.match(error.message, /planted/, `seed ${seed}`);
        // Reopen the recipient after every failed write, which ends a real endpoint, but only sometimes after a failed
        // call, which an endpoint can survive.
        if (error.name === "RangeError" || draw(2) === 0) recipient = world.open();
      }
    }
    world.fault = () => undefined;
    assert.equal(await world.open().update(), undefined, `seed ${seed}`);
    const { target } = JSON.parse(world.row ?? "{}");
    const epochBase = Math.floor(world.nowMs / EPOCH_MS) - 1;
    const expected = target && { url: target.url, topics: new Map(world.wanted.map((name) => [name, epochBase])) };
    assert.deepEqual(world.backend, expected, `seed ${seed}`);
  }
});

// PUSH-255, PUSH-264
test("update() sends only changes, in batches of 1,000, and renews on reopening and after six hours", async () => {
  const world = new World();
  const recipient = await world.enabled(WEBHOOK);
  const callsOf = async (updated) => (await updated.update(), world.calls.splice(0).length);
  world.wanted = range(2_001);
  assert.equal(await callsOf(recipient), 3);
  await recipient.enable({ ...WEBHOOK });
  assert.equal(await callsOf(recipient), 0);
  world.nowMs += RENEW_MS;
  assert.equal(await callsOf(recipient), 1);
  assert.equal(await callsOf(world.open()), 1);
  assert.equal(world.topics.length, 2_001);
});

test("a partial update leaves other topics subscribed and keeps the stored row small", async () => {
  const world = new World();
  world.wanted = range(500);
  await world.enabled(WEBHOOK);
  const recipient = world.open();
  assert.equal(await recipient.update([topic(0), topic(500)], new Map()), undefined);
  assert.deepEqual([world.topics.length, world.calls], [501, ["UpdateSubscriptions"]]);
  assert.ok(world.row.length < 500);

  const { subscriptionGeneration } = recipient;
  world.instance = "restored";
  await recipient.update([topic(0)], new Map());
  assert.deepEqual(
    [recipient.subscriptionGeneration, world.rounds.get(topic(0)), world.topics.length],
    [subscriptionGeneration + 1, subscriptionGeneration + 1, 501],
  );
});

test("topics in a failed subscription request stay subscribed until a later update checks them", async () => {
  const world = new World();
  world.wanted = range(3);
  const recipient = await world.enabled(WEBHOOK);
  world.instance = "restored";
  world.fault = (method) => {
    if (method === "UpdateSubscriptions") throw rejection("unavailable");
  };
  await assert.rejects(recipient.update(), { code: "network-unavailable" });
  world.fault = () => undefined;
  await world.open().update([topic(0)], new Map());
  assert.deepEqual(world.topics, range(3).sort());
  await world.open().update(range(2));
  assert.deepEqual([world.topics, JSON.parse(world.row).unsure], [range(2).sort(), []]);
});

// PUSH-262
test("at the subscription limit, a higher-priority topic evicts the lowest-priority one", async () => {
  const world = new World();
  const recipient = await world.enabled(WEBHOOK);
  [world.topicsMax, world.wanted] = [4, range(4)];
  assert.equal(await recipient.update(), undefined);
  world.wanted = [topic(7), ...range(4)];
  assert.equal((await recipient.update()).code, "resource-exhausted");
  assert.deepEqual(world.topics, [topic(7), ...range(3)].sort());
});

// PUSH-262
test("a rejected registration stops all calls, even after reopening, until push is enabled again", async () => {
  const world = new World();
  world.fault = (method) => {
    if (method === "Register") throw rejection("failed-precondition");
  };
  await world.open().enable(WEBHOOK);
  for (const recipient of [world.open(), undefined])
    assert.equal((await (recipient ?? world.open()).update()).code, "unimplemented");
  assert.deepEqual(world.calls, ["Register"]);
  world.fault = () => undefined;
  await world.enabled(WEBHOOK);
  assert.equal(world.backend.url, WEBHOOK.url);
});

// PUSH-266
test("disabling and re-enabling push unregisters the recipient before registering it again", async () => {
  const world = new World();
  const recipient = await world.enabled(WEBHOOK);
  await recipient.disable();
  await recipient.enable(WEBHOOK);
  await recipient.update();
  assert.deepEqual(world.calls, ["Unregister", "Register", "UpdateSubscriptions"]);
});

test("if the backend drops a push target, a webhook re-registers but a browser gets `target-gone`", async () => {
  const world = new World();
  await world.enabled(WEBHOOK);
  world.backend = undefined;
  assert.deepEqual([await world.open().update(), world.dropped, world.backend.url], [undefined, 1, WEBHOOK.url]);

  await world.enabled(BROWSER);
  world.backend = undefined;
  await world.open().update();
  const recipient = world.open();
  await recipient.enable(BROWSER);
  assert.equal((await recipient.update()).code, "target-gone");
  await world.enabled({ ...BROWSER, url: "https://push.example/b" });
});

test("a browser recipient resubscribes its topics when it turns off `requests`", async () => {
  const world = new World();
  world.wanted = range(1);
  const recipient = await world.enabled({ ...BROWSER, requests: true });
  const before = world.rounds.get(topic(0));
  await recipient.enable(BROWSER);
  await recipient.update();
  assert.ok(world.rounds.get(topic(0)) > before);
});
