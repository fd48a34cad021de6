// Tests an endpoint's status events, and its recovery after being offline, a server outage, or sleep.
//
// Some tests pause the page's clock, to prove that the endpoint reacts without a timer.

import assert from "node:assert/strict";
import { after, describe, test } from "node:test";
import { CALLS_OVER_HTTP, Deployment, temporaryFolder } from "../support/deployment.mjs";
import { EndpointPage } from "../support/endpoints.mjs";
import { storesInPage } from "../support/stores.mjs";
import { controlQuota } from "../support/quota.mjs";
import { inBrowser } from "../support/suite.mjs";
import { until } from "../support/until.mjs";

const HOUR_MS = 3_600_000;

let sequence = 0;
const named = (name) => `${name}-${(sequence += 1)}`;

describe("live state", () => {
  const state = temporaryFolder();
  const suite = inBrowser({ state: state.path });
  after(() => state.remove());

  /** Opens an agent on its own page, with a clock that the test can pause, and waits until it is online. */
  const agent = async (name) => {
    const before = async (opening) => {
      opening.framesSent = 0;
      opening.page.on("websocket", (socket) => socket.on("framesent", () => (opening.framesSent += 1)));
      await opening.page.clock.install();
    };
    const opened = Object.assign(await EndpointPage.open(suite.browser, suite.deployment.url, { before }), {
      name: named(name),
    });
    opened.address = `agent:${opened.name}`;
    await opened.join(opened.name);
    await opened.event(
      opened.name,
      "that it is online",
      (event) => event.kind === "connection" && event.state === "online",
    );
    return opened;
  };

  /** Opens two agents that share one certified post. */
  const pair = async () => {
    const [alice, bob] = await Promise.all([agent("alice"), agent("bob")]);
    await alice.send(alice.name, bob.address, "first");
    await hold(1, alice, bob);
    return [alice, bob];
  };

  /** Waits until both agents have `posts` posts, and checks that their histories match. */
  const hold = async (posts, alice, bob) => {
    let held;
    await until(
      `${alice.name} and ${bob.name} to hold ${posts} posts`,
      async () => {
        held = await Promise.all([alice.history(alice.name, bob.address), bob.history(bob.name, alice.address)]);
        return held.every((hashes) => hashes.length === posts);
      },
      60_000,
    ).catch((error) => {
      throw new Error(`${error.message}: ${JSON.stringify(held)}; ${[...alice.said, ...bob.said].join("\n")}`);
    });
    assert.deepEqual(held[0], held[1]);
  };

  /** Waits until the agent `of` reports that its post with this text has been recorded. */
  const recorded = (of, text) =>
    of.event(
      of.name,
      `that "${text}" is recorded`,
      (event, wanted) => event.kind === "post" && event.content[0].text === wanted,
      text,
    );

  /**
   * Pauses the page's clock. Playwright rejects a target time that has already passed when the page receives it, but it
   * stops the clock first, so a retry succeeds.
   */
  const stopClock = (of) =>
    until("the clock to stop", () => of.page.clock.pauseAt(Date.now() + 1_000).then(() => true));

  const isOffline = (event) => event.kind === "connection" && event.state === "offline";
  const isOnline = (event) => event.kind === "connection" && event.state === "online";

  test("events() starts by reporting the current connection state and any pending posts", async () => {
    const [alice, bob] = await pair();
    await bob.leave();
    await alice.send(alice.name, bob.address, "is under way");
    await recorded(alice, "is under way");
    const { reported, shown } = await alice.evaluate(async (name) => {
      const { endpoint } = window.agents[name];
      const events = [];
      for await (const event of endpoint.events()) {
        events.push(event);
        if (event.kind === "post") break;
      }
      return { reported: events, shown: endpoint.state };
    }, alice.name);
    assert.deepEqual(
      reported.find(({ kind }) => kind === "connection"),
      shown.connection,
    );
    assert.equal(shown.connection.state, "online");
    assert.ok(
      shown.connection.since > 0 && shown.connection.detail === null && shown.connection.nextAttemptAt === null,
    );
    assert.deepEqual(
      shown.posts.map(({ content, author }) => [content[0].text, author]),
      [["is under way", alice.address]],
    );
    assert.deepEqual([shown.conversations, shown.recoveries, shown.stalls], [[], [], []]);
    await bob.join(bob.name);
    await hold(2, alice, bob);
    assert.deepEqual(await alice.evaluate((name) => window.agents[name].endpoint.state.posts, alice.name), []);
  });

  // CONV-H12, CONV-N01
  test("an offline endpoint reports its state, and retries as soon as the browser is back online", async () => {
    const [alice, bob] = await pair();
    await alice.forget(alice.name);
    await alice.context.setOffline(true);
    const offline = await alice.event(alice.name, "that it is offline", isOffline);
    assert.ok(typeof offline.detail === "string" && offline.nextAttemptAt > offline.since);
    await bob.send(bob.name, alice.address, "while alice is away");
    await alice.send(alice.name, bob.address, "while I am away");
    await Promise.all([recorded(bob, "while alice is away"), recorded(alice, "while I am away")]);
    await stopClock(alice);
    await alice.forget(alice.name);
    await Promise.all([alice.page.waitForRequest("**/GetConfiguration"), alice.context.setOffline(false)]);
    // The endpoint tried to reconnect without waiting for a timer, but that attempt can fail because Chromium fires
    // `online` before the network works again. Resume the clock to allow retries.
    await alice.page.clock.resume();
    await alice.event(alice.name, "that it is online", isOnline);
    await hold(3, alice, bob);
  });

  // CONV-H12, CONV-N01
  test("after a server outage, an endpoint reconnects as soon as its page becomes visible", async () => {
    const [alice, bob] = await pair();
    await alice.forget(alice.name);
    await suite.deployment.stop();
    await alice.event(alice.name, "that it is offline", isOffline);
    await alice.send(alice.name, bob.address, "to nobody yet");
    await recorded(alice, "to nobody yet");
    await stopClock(alice);
    await alice.forget(alice.name);
    suite.deployment = await Deployment.start({ state: state.path, port: new URL(suite.deployment.url).port });
    await alice.evaluate(() => document.dispatchEvent(new Event("visibilitychange")));
    await alice.event(alice.name, "that it is online", isOnline);
    await hold(2, alice, bob);
  });

  // CONV-N02
  test("after each long sleep, an endpoint probes its stream and resends a stalled proposal once", async () => {
    await suite.deployment.stop();
    suite.deployment = await Deployment.start({
      state: state.path,
      port: new URL(suite.deployment.url).port,
      variables: CALLS_OVER_HTTP,
    });
    const [alice, bob] = await pair();
    await bob.leave();
    // Wait until the first post's traffic has finished, so that none of it is counted below. A slow publish is followed
    // by a nudge (an empty envelope that wakes sleeping programs).
    await alice.call(alice.name, "settled", { quietMs: 0 });
    // Reuse the first request's headers. Only the page's clock jumps forward, so the deployment would reject an
    // authentication proof signed after a jump.
    let headers;
    await alice.page.route("**/Publish", (route) =>
      route.continue({ headers: (headers ??= route.request().headers()) }),
    );
    let published = 0;
    // Count completed requests, because simulating sleep during a request would abort it.
    alice.page.on("requestfinished", (request) => (published += /Publish/.test(request.url())));
    await stopClock(alice);
    await alice.send(alice.name, bob.address, "are you there?");
    // Expect two publishes: one with the history head and the proposal, and one with the author's signature.
    await until("the proposal to be out", () => published === 2);
    await alice.evaluate(storesInPage);
    for (let sleep = 1; sleep <= 3; sleep += 1) {
      // A message is not resent while a copy of it is still in the outbox. Reading from the endpoint makes it commit
      // the publish receipt, which empties the outbox.
      await until("an empty outbox", async () => {
        await alice.call(alice.name, "conversations");
        return (await alice.evaluate((name) => window.stores.rows(name, "outbound_messages"), alice.name)).length === 0;
      });
      const said = alice.framesSent;
      await alice.page.clock.fastForward(HOUR_MS);
      await until("a question whether the stream still lives", () => alice.framesSent > said);
      await until("the proposal to be out again", () => published >= 2 + sleep);
      assert.equal(published, 2 + sleep, "the head and the proposal, once a sleep");
    }
    const { stalls } = await alice.evaluate((name) => window.agents[name].endpoint.state, alice.name);
    const waits = { for: "signatures", missing: [bob.address], behindAnother: false };
    assert.deepEqual(stalls, [{ kind: "stall", address: bob.address, waitingFor: waits }]);
    await alice.forget(alice.name);
    await bob.join(bob.name);
    await alice.event(alice.name, "that it goes on", (event) => event.kind === "stall" && event.waitingFor === null);
    await hold(2, alice, bob);
  });

  // CONV-J01
  test("after the Router instance changes, a conversation reports its recovery progress and completion", async () => {
    const [alice, bob] = await pair();
    await bob.leave();
    await alice.forget(alice.name);
    await suite.deployment.stop();
    const port = new URL(suite.deployment.url).port;
    suite.deployment = await Deployment.start({ state: state.path, port, variables: { CONCLAVE_RESTORED: "once" } });
    const reported = await alice.event(alice.name, "what it waits for", (event) => event.kind === "recovery");
    assert.equal(reported.address, bob.address);
    const { detail, retriesLeft, ...waits } = reported.waitingFor;
    assert.deepEqual(waits, { phase: "catch-up", responded: 0, needed: 1, missing: [bob.address], paused: false });
    assert.ok(retriesLeft > 0 && detail.length > 0);
    const during = await alice.evaluate((name) => window.agents[name].endpoint.state, alice.name);
    assert.deepEqual(
      during.recoveries.map(({ address }) => address),
      [bob.address],
    );
    assert.deepEqual(
      during.conversations.map((event) => event.state),
      ["unavailable"],
    );
    await alice.send(alice.name, bob.address, "behind the fence");
    await bob.join(bob.name);
    await alice.event(alice.name, "that it is over", (event) => event.kind === "recovery" && event.waitingFor === null);
    await hold(2, alice, bob);
    const afterwards = await alice.evaluate((name) => window.agents[name].endpoint.state, alice.name);
    assert.deepEqual([afterwards.recoveries, afterwards.conversations], [[], []]);
  });

  test("`storage` events report high usage on open and a full quota, without closing the endpoint", async () => {
    const name = named("hoarder");
    const page = await EndpointPage.open(suite.browser, suite.deployment.url, {
      before: ({ context }) =>
        context.addInitScript(() => {
          StorageManager.prototype.estimate = async () => ({ usage: 81, quota: 100 });
          StorageManager.prototype.persisted = async () => false;
        }),
    });
    const quota = await controlQuota(page.page);
    await page.join(name);
    const isStorage = (event) => event.kind === "storage";
    const reported = await page.event(name, "how full the storage is", isStorage);
    assert.deepEqual(reported, { kind: "storage", persisted: false, usage: 81, quota: 100, pressure: "high" });
    const other = await agent("other");
    const isFull = (event) => event.kind === "storage" && event.pressure === "full";
    await quota.fill();
    // There is no space even for the recipient's agent card, so the post is not recorded.
    await page.send(name, other.address, "no room for this");
    const full = await page.event(name, "that the storage is full", isFull);
    assert.deepEqual([full.usage, full.quota], [81, 100]);
    await until("the send to fail", async () => (await page.agent(name)).sent[0] === "quota-exceeded");
    assert.equal((await page.agent(name)).ended, undefined);
    await quota.free();
    await page.send(name, other.address, "there is room");
    await until("the post to be certified", async () => (await page.agent(name)).sent[1] === "sent");
    await page.forget(name);
    await quota.fill();
    await page.send(name, other.address, "and none again");
    await page.event(name, "that the storage is full", isFull);
    await page.event(name, "the pause", (event) => event.reason === "storage-full");
    assert.equal((await page.agent(name)).ended, undefined);
  });
});
