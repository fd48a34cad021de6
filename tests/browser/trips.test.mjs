// Tests which requests an endpoint makes to a deployment on another origin, and which of them it does not wait for.
// `tests/bench/trips.mjs` times and counts the round trips.

import assert from "node:assert/strict";
import { afterEach, beforeEach, describe, test } from "node:test";
import { Relay } from "../support/relay.mjs";
import { inBrowser } from "../support/suite.mjs";
import { tabHelpers } from "../support/tabs.mjs";
import { until } from "../support/until.mjs";

describe("an endpoint's cross-origin requests", () => {
  const suite = inBrowser({ shards: 1 });
  const { tab, open, tabs, peer, send } = tabHelpers(suite);
  let relay;
  beforeEach(async () => {
    relay = await Relay.start(suite.deployment.url);
  });
  afterEach(() => relay.stop());

  test("a new agent sends all its HTTP requests concurrently, then publishes over its WebSocket", async () => {
    const other = await peer("eager-peer");
    const page = await tab(other.context());
    const answering = Promise.withResolvers();
    const held = [];
    await page.route(/Service\//, (route) => {
      held.push(route.request().url().split("/").at(-1));
      return answering.promise.then(() => route.continue());
    });
    const opened = open(page, "eager", { url: relay.url });
    const expected = ["GetConfiguration", "GetConfiguration", "GetInstance", "GetSigner", "Register"];
    await until(
      "the calls and the handshake",
      () => held.length === expected.length && relay.calls.includes("GET Subscribe"),
    );
    answering.resolve();
    assert.equal(await opened, undefined);
    await send(other, "agent:eager", "hello");
    assert.deepEqual(held.sort(), expected);
    assert.ok(relay.calls.includes("socket Publish"));
  });

  // Observes the requests at the relay, because `page.route` would hide CORS preflights.
  test("opening an endpoint with a credential triggers no CORS preflight", async () => {
    await tabs(1, "direct", { url: relay.url, credential: "a token" });
    assert.deepEqual(
      new Set(relay.calls.map((call) => call.split(" ")[0]).filter((method) => method !== "GET")),
      new Set(["POST"]),
    );
  });

  test("the client falls back to HTTP headers and SubscribeStatic if the deployment lacks head frames", async () => {
    relay.editRequest = (text) => text.replace("; format=grpc-web", "").replace("conclave.calls, ", "");
    const [page] = await tabs(1, "newer", { url: relay.url });
    await send(await peer("newer-peer"), "agent:newer", "hello");
    assert.ok(relay.calls.includes("OPTIONS Publish") && !relay.calls.includes("socket Publish"));
    assert.ok((await page.evaluate(async () => (await window.endpoint.statistics()).subscribeStatic)) > 0);
  });

  test("a post does not wait for cached Registry keys to be refreshed", async () => {
    const other = await peer("quiet-peer");
    const page = await tab(other.context());
    await page.clock.install();
    assert.equal(await open(page, "quiet", { url: relay.url, worker: false }), undefined);
    // The agent proofs that the page sends must be valid both before and after its clock jumps.
    relay.clockLagSeconds = 310;
    await send(other, "agent:quiet", "before");
    await send(page, "agent:quiet-peer", "no longer a stranger");
    await relay.idle();
    relay.clockLagSeconds = 0;
    // Leave the Registry request unanswered, and pause the clock so that the request cannot time out.
    const asked = page.waitForRequest("**/GetSigner");
    await page.route("**/GetSigner", () => undefined);
    const now = await page.evaluate(() => Date.now());
    await page.clock.pauseAt(now + 10_000);
    await page.clock.setSystemTime(now + 310_000);
    await send(other, "agent:quiet", "after");
    await asked;
  });
});
