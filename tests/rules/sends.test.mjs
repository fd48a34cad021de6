// @ts-nocheck
// Tests what happens to a send that is cancelled, or whose endpoint closes or is retired. It uses the `World` of the
// year-long simulation.

import assert from "node:assert/strict";
import { test } from "node:test";
import { conversation, retireDevice } from "../../web-client/ts/app.ts";
import { readContent } from "../../web-client/ts/rules/content/read.ts";
import { SOON_MS } from "../support/year/checkers.mjs";
import { Engine } from "../support/year/engine.mjs";
import { createIdentity, seedCipher, seedCrypto } from "../support/year/identity.mjs";
import { Process } from "../support/year/process.mjs";
import { World } from "../support/year/world.mjs";
import { internalsOf } from "../../web-client/ts/endpoint/internals.ts";

/** Returns an author's process, and its view of a conversation that has one post. */
async function authorWithView(identity = createIdentity("author")) {
  const world = new World({ seed: 1, asksAboutNewDevices: false }, { checkers: {} });
  seedCrypto((bound) => world.time.draw(bound));
  const reader = new Process(new Engine(world, createIdentity("reader"))).endpoint;
  const engine = new Engine(world, identity);
  const process = new Process(engine);
  const view = conversation(process.endpoint, reader.address);
  void view.send("hello");
  await world.pass(SOON_MS);
  const storedPosts = () => {
    const { certified, unfinished } = engine.storedAt(reader.address);
    return certified + unfinished.size;
  };
  const done = async (work) => (await Promise.all([work, world.pass(SOON_MS)]))[0];
  return { world, engine, process, view, storedPosts, done };
}

const outcomeOf = (sending) =>
  sending.then(
    () => "stored",
    ({ code, name }) => (name === "ConclaveError" ? code : name),
  );

test("a cancelled send is either rejected or stored, and never both", async (t) => {
  const { world, process, view, storedPosts } = await authorWithView();
  /** Starts a send, and cancels it right after it calls `object[method]` with arguments that satisfy `isAt`. */
  async function cancelAt(object, method, isAt = () => true) {
    const cancel = new AbortController();
    const original = object[method].bind(object);
    const { mock } = t.mock.method(object, method, (...args) => {
      const result = original(...args);
      if (isAt(...args)) cancel.abort();
      return result;
    });
    const before = storedPosts();
    const outcome = outcomeOf(view.send("yes", { signal: cancel.signal }));
    await world.pass(SOON_MS);
    mock.restore();
    assert.ok(cancel.signal.aborted);
    return [await outcome, storedPosts() - before];
  }
  // Reading the clock is the last step before the outbox is called.
  assert.deepEqual(await cancelAt(process.endpoint, "checkedNow"), ["AbortError", 0]);
  assert.deepEqual(await cancelAt(process, "call", (operation) => operation === "addUnsent"), ["stored", 1]);
});

test("a view neither uploads nor stores a reply until the pending invitation is accepted", async () => {
  const { world, process, done } = await authorWithView();
  const { endpoint } = new Process(new Engine(world, createIdentity("cautious"), { admitsAll: false }));
  await done(conversation(process.endpoint, endpoint.address).send("5 million"));
  seedCipher();
  const view = conversation(endpoint, process.endpoint.address);
  assert.equal(await done(outcomeOf(view.send("Yes, before loading"))), "certification-unavailable");
  await done(view.subscribe(() => undefined));
  assert.equal(view.get().invitation.preview, "5 million");
  assert.equal(await done(outcomeOf(view.send("Yes", { files: [new Blob(["a file"])] }))), "certification-unavailable");
  assert.deepEqual([world.files.uploads, view.get().rows], [[], []]);
  assert.equal(await done(outcomeOf(view.accept().then(() => view.send("Yes")))), "stored");
});

/**
 * Previews an invitation that contains an offer, accepts it, and replies twice before any of the conversation's rows
 * are shown. Returns the replies' contexts and the offer's hash.
 */
async function replyToPreview(beforeAccepting) {
  const { world, process, done } = await authorWithView();
  const engine = new Engine(world, createIdentity("hasty"), { admitsAll: false });
  const { endpoint } = new Process(engine);
  const inviter = conversation(process.endpoint, endpoint.address);
  const offer = await done(inviter.send("5 million"));
  await done(inviter.send("plus a fee"));
  const view = conversation(endpoint, process.endpoint.address);
  const unsubscribe = await done(view.subscribe(() => undefined));
  assert.equal(view.get().invitation.preview, "5 million");
  unsubscribe();
  beforeAccepting?.(engine.sides.get(view.address));
  async function reply() {
    await view.accept();
    await view.send("Hello");
    await view.send("Yes");
  }
  await done(reply());
  const replies = (await done(view.load())).rows.filter(({ mine }) => mine);
  const contexts = replies.map(({ content }) => readContent(content).context);
  return { contexts, offer: offer.hash };
}

test("a reply sent right after accepting an invitation waits for the previewed post and cites only it", async () => {
  const { contexts, offer } = await replyToPreview();
  const listed = contexts.map(({ announced = [], meanwhile = [] }) => [...announced, ...meanwhile]);
  assert.deepEqual(listed, [[offer], [offer]]);
});

test("a reply sets `otherPosts` if the post previewed in the invitation has not arrived", async (t) => {
  const { contexts } = await replyToPreview((side) => t.mock.method(side, "syncSoon", () => undefined));
  assert.deepEqual(
    contexts.map(({ otherPosts }) => otherPosts),
    [true, true],
  );
});

test("close() also waits for a send that starts after close() was called", async () => {
  const { world, process, view, storedPosts } = await authorWithView();
  const { endpoint } = process;
  const first = outcomeOf(view.send("first"));
  void endpoint.close();
  // Simulate a send with a file upload, which calls the engine long after the first post is stored.
  const slowSend = async () => {
    await world.time.sleep(1_000);
    return endpoint.send(view.address, "second", { until: "stored" });
  };
  const second = outcomeOf(internalsOf(endpoint).pendingSends.runWithPreparation(slowSend));
  await world.pass(SOON_MS);
  assert.deepEqual([await first, await second, storedPosts(), process.phase], ["stored", "stored", 3, "closed"]);
});

test("a device disables push before it retires itself, because its calls are rejected afterwards", async (t) => {
  const { process, done } = await authorWithView(createIdentity("laptop", "user:ann"));
  const { endpoint } = process;
  const steps = [];
  const { state } = endpoint;
  Object.defineProperty(endpoint, "state", { value: { ...state, push: { state: "on" } } });
  t.mock.method(endpoint, "disablePush", async () => {
    await Promise.resolve();
    steps.push("push disabled");
  });
  t.mock.method(internalsOf(endpoint).userRegistry, "retire", async () => steps.push("retired"));
  await done(retireDevice(endpoint));
  assert.deepEqual(steps, ["push disabled", "retired"]);
});

test("retiring offline does not consume the one-time warning about an unsent post", async (t) => {
  const { world, engine, process, view } = await authorWithView(createIdentity("laptop", "user:ann"));
  async function retireSelf() {
    const [outcome] = await Promise.allSettled([retireDevice(process.endpoint), world.pass(SOON_MS)]);
    return outcome.reason;
  }
  // Disable background syncing, so that the post stays unsent even while the device is online.
  t.mock.method(engine.storedAt(view.address), "syncSoon", () => undefined);
  engine.setNetwork(false);
  void view.send("goodbye");
  const offline = await retireSelf();
  assert.deepEqual([offline.code, offline.retryable], ["delivery-pending", true]);

  engine.setNetwork(true);
  const online = await retireSelf();
  assert.deepEqual([online.code, online.retryable], ["delivery-pending", false]);
});
