// Tests an endpoint's subscription: one WebSocket for all topics, the fallback to HTTP streaming, and credentials.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { CALLS_OVER_HTTP, Deployment } from "../support/deployment.mjs";
import { programOpener } from "../support/programs.mjs";
import { startProxy } from "../support/proxy.mjs";
import { frame } from "../support/raw_http.mjs";
import { inBrowser } from "../support/suite.mjs";
import { until } from "../support/until.mjs";
import { encode } from "../support/wire.mjs";

const SUBSCRIBE = "/xmtp.backend.v1.SubscriptionService/Subscribe";
const STATIC = "/xmtp.backend.v1.SubscriptionService/SubscribeStatic";

/**
 * Opens a page and records its WebSockets and `SubscribeStatic` requests. If `blocked` is set, every WebSocket fails.
 */
async function pageOf(browser, url, { blocked = false } = {}) {
  const context = await browser.newContext();
  const page = await context.newPage();
  const sockets = [];
  const statics = [];
  page.on("websocket", (socket) => sockets.push(new URL(socket.url()).pathname));
  page.on("request", (request) => {
    if (new URL(request.url()).pathname === STATIC) statics.push(request);
  });
  if (blocked) {
    // Act like a proxy without WebSocket support.
    await page.routeWebSocket(/./, (socket) => {
      sockets.push(new URL(socket.url()).pathname);
      socket.close({ code: 1001 });
    });
  }
  await page.goto(`${url}/favicon.svg`);
  return { page, sockets, statics };
}

const open = ({ page }, name, options = {}) =>
  page.evaluate(
    async ([agent, more]) => {
      const { Endpoint } = await import("/client/index.js");
      window.agent = await Endpoint.open({ url: location.origin, name: agent, ...more });
    },
    [name, options],
  );

const send = ({ page }, to, text) => page.evaluate(([address, words]) => window.agent.send(address, words), [to, text]);

/** Waits for the next message, acknowledges it and returns its text. */
const next = ({ page }) =>
  page.evaluate(async () => {
    window.inbox ??= window.agent.messages();
    const { value } = await window.inbox.next();
    await value.acknowledge();
    return value.message.content[0].text;
  });

/** Returns the text of the first message that a Node endpoint receives. */
const firstOf = async (endpoint) => (await endpoint.messages().next()).value.message.content[0].text;

const statistics = ({ page }) => page.evaluate(() => window.agent.statistics());

describe("an endpoint's connection", () => {
  const suite = inBrowser();
  const program = programOpener(suite);

  test("new conversations share the endpoint's existing WebSocket", async () => {
    const windows = [];
    for (const name of ["one-a", "one-b", "one-c"]) {
      const window = await pageOf(suite.browser, suite.deployment.url);
      await open(window, name);
      windows.push(window);
    }
    const [a, b, c] = windows;
    await send(a, "agent:one-b", "to b");
    await send(a, "agent:one-c", "to c");
    await send(b, "agent:one-c", "also to c");
    assert.equal(await next(b), "to b");
    assert.deepEqual([await next(c), await next(c)].sort(), ["also to c", "to c"]);
    for (const window of windows) {
      assert.deepEqual(window.sockets, [SUBSCRIBE]);
      assert.equal(window.statics.length, 0);
      const { subscribe, subscribeStatic } = await statistics(window);
      assert.deepEqual([subscribe, subscribeStatic], [1, 0]);
    }
  });

  test("an endpoint falls back to HTTP streaming when WebSockets fail, and stops retrying them", async () => {
    const a = await pageOf(suite.browser, suite.deployment.url, { blocked: true });
    await open(a, "two-a", { worker: false });
    const b = await program("two-b");
    await b.send("agent:two-a", "through a body");
    assert.equal(await next(a), "through a body");
    await send(a, "agent:two-b", "and back");
    assert.equal(await firstOf(b), "and back");
    assert.ok(
      [2, 3].includes(a.sockets.length),
      "one, another to be sure, and the early one if it failed before it was needed",
    );
    assert.ok(a.statics.length > 0);
  });

  /**
   * Opens an agent in `window` and a peer that connects directly to the deployment, then certifies one post in each
   * direction.
   */
  const converse = async (window, name, options) => {
    const [, peer] = await Promise.all([open(window, name, options), program(`${name}-peer`)]);
    await peer.send(`agent:${name}`, "there");
    await send(window, `agent:${name}-peer`, "and back");
    assert.deepEqual([await next(window), await firstOf(peer)], ["there", "and back"]);
  };

  test("posts are certified behind a proxy that refuses WebSockets and buffers responses", async (t) => {
    const proxy = await startProxy(t, suite.deployment.url, { buffers: true });
    await converse(await pageOf(suite.browser, proxy.url), "polls");
  });

  test("a same-origin login cookie is sent by default", async (t) => {
    const proxy = await startProxy(t, suite.deployment.url, {
      reject: ({ headers }) => headers.cookie !== "login=yes" && 401,
    });
    const window = await pageOf(suite.browser, proxy.url);
    await window.page.context().addCookies([{ name: "login", value: "yes", url: proxy.url }]);
    await assert.rejects(open(window, "omits", { credentials: "omit" }), /HTTP status 401/);
    await converse(window, "cookie");
  });

  test("`headers` works in a worker, while a custom `fetch` works in the page but not in a worker", async (t) => {
    const proxy = await startProxy(t, suite.deployment.url, {
      reject: ({ headers }) => headers["x-login"] !== "yes" && 403,
    });
    const window = await pageOf(suite.browser, proxy.url);
    const rejected = await window.page.evaluate(async () => {
      const { Endpoint } = await import("/client/index.js");
      const withLogin = (url, init) => fetch(url, { ...init, headers: { ...init.headers, "x-login": "yes" } });
      const options = { url: location.origin, name: "own-fetch", fetch: withLogin };
      await (await Endpoint.open(options)).close();
      return Endpoint.open({ ...options, worker: "dedicated" }).catch(({ code, message }) => `${code}: ${message}`);
    });
    assert.match(rejected, /^invalid-options: .*`fetch` cannot be passed to a worker/);
    await converse(window, "header", { headers: { "x-login": "yes" }, worker: "dedicated" });
  });

  // CONV-H13
  test("an endpoint survives failed lookups and publishes, but closes when its credential is rejected", async (t) => {
    const deployment = await Deployment.start({ shards: 1, variables: CALLS_OVER_HTTP });
    const a = await pageOf(suite.browser, deployment.url);
    const b = await pageOf(suite.browser, deployment.url);
    t.after(() => deployment.stop());
    await Promise.all([open(a, "six-a"), open(b, "six-b")]);
    const status = (code) => (route) =>
      route.fulfill({ headers: { "grpc-status": code, "grpc-message": "the reason" } });
    await b.page.route("**/Lookup", status("13"));
    await a.page.route("**/Publish", status("14"), { times: 1 });
    await b.page.route("**/Publish", (route) => route.fulfill({ status: 403 }), { times: 1 });
    await send(a, "agent:six-b", "arrives");
    await a.page.route("**/Publish", status("16"));
    await assert.rejects(send(a, "agent:six-b", "is refused"));
    assert.match(
      await a.page.evaluate(async () => (await window.agent.closed).message),
      /unauthenticated.*the reason/i,
    );
  });

  // API-292, API-294, API-295
  test("an endpoint opened with a Backend shares its connection and statistics", async () => {
    const { page } = await pageOf(suite.browser, suite.deployment.url);
    const seen = await page.evaluate(async () => {
      const { Backend } = await import("/client/backend.js");
      const { Endpoint } = await import("/client/index.js");
      const backend = await Backend.connect({ url: location.origin });
      const endpoint = await Endpoint.open({ backend, name: "four-a" });
      const rejected = await Endpoint.open({ backend, url: location.origin, name: "four-b" }).catch(
        (error) => error.code,
      );
      await backend.newest(`00${"ab".repeat(16)}`);
      while ((await endpoint.statistics()).subscribe === 0)
        await new Promise((resolve) => requestAnimationFrame(resolve));
      const counts = [await endpoint.statistics(), backend.statistics()];
      const text = await endpoint.statisticsSummary();
      await endpoint.clearStatistics();
      return { rejected, counts, text, cleared: backend.statistics() };
    });
    assert.equal(seen.rejected, "invalid-options");
    assert.deepEqual(seen.counts[0], seen.counts[1]);
    assert.deepEqual([seen.counts[0].queryNewest, seen.counts[0].subscribe], [1, 1]);
    assert.match(seen.text, /^queryNewest +1$/m);
    assert.deepEqual(Object.values(seen.cleared), [0, 0, 0, 0, 0, 0, 0]);
  });

  test("an endpoint backs off and reports `offline` if the server ends every stream immediately", async () => {
    const started = frame(
      Buffer.from(encode("xmtp.backend.v1.SubscribeResponse", { response: { case: "started", value: {} } })),
    );
    const window = await pageOf(suite.browser, suite.deployment.url);
    await window.page.routeWebSocket(/./, (socket) => {
      socket.send(started);
      socket.close({ code: 1001 });
    });
    // The endpoint soon falls back to HTTP streaming when its WebSockets close immediately, so end that stream
    // immediately too.
    const startedStatic = encode("xmtp.backend.v1.SubscribeStaticResponse", {
      response: { case: "started", value: {} },
    });
    await window.page.route("**/SubscribeStatic", (route) =>
      route.fulfill({ contentType: "application/grpc-web+proto", body: frame(Buffer.from(startedStatic)) }),
    );
    await window.page.goto(`${suite.deployment.url}/favicon.svg`);
    await open(window, "five-a", { worker: false });
    const waits = await window.page.evaluate(async () => {
      const delays = [];
      for await (const event of window.agent.events()) {
        if (event.kind === "connection" && event.state === "offline") delays.push(event.nextAttemptAt - event.since);
        if (delays.length === 3) return delays;
      }
    });
    assert.ok(waits[1] > waits[0] && waits[2] > waits[1], `${waits}`);
  });

  test("an endpoint reconnects when the browser comes back online", async () => {
    const a = await pageOf(suite.browser, suite.deployment.url);
    const b = await pageOf(suite.browser, suite.deployment.url);
    await a.page.clock.install();
    await open(a, "three-a", { worker: false });
    await open(b, "three-b");
    await send(b, "agent:three-a", "before");
    assert.equal(await next(a), "before");
    await a.page.context().setOffline(true);
    await suite.deployment.killRuntime();
    const state = () => a.page.evaluate(() => window.agent.state.connection.state);
    await until("the endpoint to be offline", async () => (await state()) === "offline");
    // Stop the retry timer, so that only the `online` event can start an attempt. Playwright rejects a time that has
    // already passed, but stops the clock first, so a retry succeeds.
    await until("the clock to stop", () => a.page.clock.pauseAt(Date.now() + 1_000).then(() => true));
    await until("the endpoint to wait for its timer", () =>
      a.page.evaluate(() => window.agent.state.connection.nextAttemptAt > Date.now()),
    );
    await Promise.all([a.page.waitForRequest("**/GetConfiguration"), a.page.context().setOffline(false)]);
    // That attempt can fail, because Chromium fires `online` before the network works again.
    await a.page.clock.resume();
    await until("the endpoint to be online", async () => (await state()) === "online");
    await send(b, "agent:three-a", "after");
    assert.equal(await next(a), "after");
  });
});

describe("a deployment that requires credentials", () => {
  const KEY = "key-of-the-test-that-is-long-enough-0123456789";
  const suite = inBrowser({ variables: { CONCLAVE_AUTH_ENABLED: "true", CONCLAVE_AUTH_API_KEY_app: KEY } });

  test("an endpoint authenticates its calls and WebSocket, and refreshes a rejected credential", async () => {
    const a = await pageOf(suite.browser, suite.deployment.url);
    await open(a, "keyed-a", { credential: KEY });
    const b = await pageOf(suite.browser, suite.deployment.url);
    await b.page.evaluate(
      async ([name, key]) => {
        const { Endpoint } = await import("/client/index.js");
        window.asked = 0;
        const credential = async () => (window.asked++ === 0 ? "a-key-that-was-withdrawn" : key);
        window.agent = await Endpoint.open({ url: location.origin, name, credential, worker: false });
      },
      ["keyed-b", KEY],
    );
    await send(a, "agent:keyed-b", "with a credential");
    assert.equal(await next(b), "with a credential");
    assert.equal(await b.page.evaluate(() => window.asked), 2);
    assert.deepEqual([a.sockets, b.sockets], [[SUBSCRIBE], [SUBSCRIBE]]);
    const code = await (await pageOf(suite.browser, suite.deployment.url)).page.evaluate(async () => {
      const { Endpoint } = await import("/client/index.js");
      return Endpoint.open({ url: location.origin, name: "keyed-c" }).then(
        () => "open",
        (error) => error.code,
      );
    });
    assert.equal(code, "unauthenticated");
  });
});
