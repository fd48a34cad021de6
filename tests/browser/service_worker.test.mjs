// Bob's browser has no page open. Its service worker gets real push events, and lets him sign Alice's posts. Both are
// users with a login, so the service worker must find Bob's device, and name Alice by her user id.
//
// Chromium cannot reach its push service here. So the app's server keeps a subscription at a local one, and DevTools
// delivers that service's payload.

import assert from "node:assert/strict";
import fs from "node:fs";
import http from "node:http";
import path from "node:path";
import { json } from "node:stream/consumers";
import { after, before, test } from "node:test";
import { build } from "esbuild";
import { chromium } from "playwright-core";
import { retireDevice } from "../../target/client-package/dist/app.js";
import { Endpoint } from "../../target/client-package/dist/node.js";
import { LAUNCH_OPTIONS } from "../support/browser.mjs";
import { Deployment } from "../support/deployment.mjs";
import { listen } from "../support/listen.mjs";
import { makeProject, root } from "../support/project.mjs";
import { PushReceiver } from "../support/push.mjs";
import { DEFAULT_DEADLINE_MS, until } from "../support/until.mjs";
import { loginToken, PROGRAM_KEY, WITH_USERS } from "../support/users.mjs";

const MODULE = path.join(root, "target/client-package/dist/conclave_web_client_bg.wasm");

/** Runs in every page and in the service worker. */
function useLocalPushService() {
  const bytes = (text) => Uint8Array.fromBase64(text, { alphabet: "base64url" }).buffer;
  const call = async (method, key) => {
    const found = await (await fetch("/subscription", { method, body: key && JSON.stringify([...key]) })).json();
    if (found === null) return null;
    const options = { applicationServerKey: Uint8Array.from(found.key).buffer };
    return { ...found, options, getKey: (name) => bytes(found.keys[name]), unsubscribe: () => call("DELETE") };
  };
  PushManager.prototype.getSubscription = () => call("GET");
  PushManager.prototype.subscribe = ({ applicationServerKey }) => call("POST", applicationServerKey);
}

/** Runs in the service worker. Reports each notification and the end of each push. */
function serviceWorker({ handleNotificationClick, handlePush, handleSubscriptionChange }, options) {
  const report = (entry) => fetch("/report", { method: "POST", body: JSON.stringify(entry) });
  const show = self.registration.showNotification.bind(self.registration);
  self.registration.showNotification = async (title, details) => {
    await show(title, details);
    await report({ shown: details.body === undefined ? title : `${title}: ${details.body}` });
  };
  const onPush = async (event) => {
    const { id, pages, isLoggedOut, isChange } = event.data.json();
    // A page that the test has closed stays listed for a moment.
    while (pages !== undefined && (await self.clients.matchAll({ includeUncontrolled: true })).length !== pages)
      await fetch("/");
    const given = isLoggedOut ? Promise.reject({ code: "logged-out" }) : options;
    // DevTools cannot send `pushsubscriptionchange`.
    const outcome = await (isChange ? handleSubscriptionChange : handlePush)(event, given).then(
      () => "done",
      (error) => error.code ?? error.message,
    );
    await report({ id, outcome });
  };
  self.addEventListener("push", (event) => event.waitUntil(onPush(event)));
  // DevTools cannot click a notification. Without a real click, the browser refuses the focus.
  self.addEventListener("message", async () => {
    const [notification] = await self.registration.getNotifications();
    handleNotificationClick({ notification, waitUntil: (clicked) => clicked.catch(() => undefined) });
  });
}

const project = makeProject();
const shown = [];
const outcomes = new Map();
let receiver, deployment, server, origin, browser, devtools, alice, bob;
let registrationId, workerStatus;
/** The browser's subscription, the first that it ever had, and who is logged in. */
let current = null;
let first = undefined;
let user = "bob";

const openAgent = (name) => Endpoint.open({ url: deployment.url, name, store: ":memory:", credential: PROGRAM_KEY });
const openAlice = async () =>
  Endpoint.open({ url: deployment.url, store: ":memory:", credential: await loginToken("alice") });
const bundle = async (contents) =>
  (await build({ stdin: { contents, resolveDir: project.path }, bundle: true, format: "esm", write: false }))
    .outputFiles[0].text;

/** Serves the app. Only a request with the cookie of its page gets a token. */
async function serveApp() {
  const options = `{ url: "${deployment.url}", wasm: "/client.wasm", credential: async () => (await fetch("/token")).text() }`;
  const files = {
    "/": ["text/html", "<title>app</title>"],
    "/app.js": [
      "text/javascript",
      await bundle(`export { Endpoint } from "@conclave/client"; export { retireDevice } from "@conclave/client/app";
        export const options = ${options}; (${useLocalPushService})();`),
    ],
    "/sw.js": [
      "text/javascript",
      await bundle(
        `import * as handlers from "@conclave/client/service-worker";
        (${useLocalPushService})(); (${serviceWorker})(handlers, ${options});`,
      ),
    ],
    "/client.wasm": ["application/wasm", fs.readFileSync(MODULE)],
  };
  server = http.createServer(async (request, response) => {
    if (request.url === "/token")
      return response.end(request.headers.cookie === "session=bob" ? await loginToken(user) : "");
    if (request.url === "/subscription") {
      if (request.method === "DELETE") current = null;
      if (request.method === "POST") current ??= Object.assign(receiver.subscription(), { key: await json(request) });
      return response.end(JSON.stringify(current && { ...current.toJSON(), key: current.key }));
    }
    if (request.url === "/report") {
      const entry = await json(request).catch(() => ({}));
      if ("shown" in entry) shown.push(entry.shown);
      else outcomes.set(entry.id, entry.outcome);
    }
    const [type, body] = files[request.url] ?? ["text/plain", ""];
    response.writeHead(200, { "content-type": type, "set-cookie": "session=bob; HttpOnly" }).end(body);
  });
  origin = await listen(server);
}

/** Opens a page of the app, with Bob's endpoint as `window.bob`. */
async function openPage() {
  const page = await browser.newPage();
  await page.goto(origin);
  await page.evaluate(async () => {
    const { Endpoint, options } = await import("/app.js");
    window.bob = await Endpoint.open({ ...options, worker: false });
  });
  return page;
}

const enablePush = (page) =>
  page.evaluate(async () => {
    await navigator.serviceWorker.register("/sw.js", { type: "module" });
    const registration = await navigator.serviceWorker.ready;
    await window.bob.enablePush({ registration, title: "News for Bob", navigate: "/" });
  });

before(async () => {
  receiver = await PushReceiver.start();
  const variables = { CONCLAVE_ALLOWED_ORIGINS: "*", ...WITH_USERS };
  deployment = await Deployment.start({ shards: 1, variables: { ...variables, ...receiver.variables } });
  await serveApp();
  alice = await openAlice();
  // Neither a private profile nor the headless shell has notifications.
  browser = await chromium.launchPersistentContext(path.join(project.path, "profile"), LAUNCH_OPTIONS);
  await browser.grantPermissions(["notifications"], { origin });
  devtools = await browser.newCDPSession(browser.pages()[0]);
  devtools.on("ServiceWorker.workerVersionUpdated", ({ versions }) => {
    for (const version of versions.filter(
      ({ scriptURL, status }) => scriptURL.startsWith(origin) && status === "activated",
    ))
      [registrationId, workerStatus] = [version.registrationId, version.runningStatus];
  });
  await devtools.send("ServiceWorker.enable");

  const page = await openPage();
  bob = await page.evaluate(() => window.bob.address);
  await page.evaluate((address) => window.bob.accept(address), alice.address);
  await enablePush(page);
  first = current;
  await page.close();
  await until("the service worker", () => registrationId);
});
after(async () => {
  await Promise.allSettled([browser?.close(), alice?.close()]);
  server?.close();
  server?.closeAllConnections();
  await Promise.all([deployment?.stop(), receiver?.stop()]);
  project.remove();
});

/** Delivers the backend's payload as a push event. Returns a function that waits for the outcome of `handlePush`. */
async function startPush(plan = { pages: 0 }) {
  const id = crypto.randomUUID();
  const payload = await until("the backend's push", () => first.payloads[0]);
  await devtools.send("ServiceWorker.deliverPushMessage", {
    origin,
    registrationId,
    data: JSON.stringify({ ...payload, ...plan, id }),
  });
  return () => until("the end of the push event", () => outcomes.get(id), 2 * DEFAULT_DEADLINE_MS);
}

const push = async (plan) => (await startPush(plan))();

/** One push is enough unless the machine is so busy that Alice stays silent for seconds. */
async function pushUntilCertified() {
  for (let pushes = 0; pushes === 0 || alice.state.posts.length > 0; pushes += 1) {
    assert.ok(pushes < 4, "Alice's posts are still not certified");
    assert.equal(await push(), "done");
  }
}

async function stopWorker() {
  await devtools.send("ServiceWorker.stopAllWorkers");
  await until("the service worker to stop", () => workerStatus === "stopped");
}

/** Resolves when the backend has the posts. */
async function send(from, ...texts) {
  for (const text of texts) from.send(bob, text).catch(() => undefined);
  await until(
    "the posts to leave",
    () => from.state.posts.filter(({ stage }) => stage !== "recorded").length === texts.length,
  );
  await from.settled({ quietMs: 0 });
}

/** The notifications for posts since the last call. */
const postsShown = () => shown.splice(0).filter((text) => text !== "News for Bob");

test("a first post is certified while no page is open, and replaces the plain notification", async () => {
  await stopWorker();
  await send(alice, "first");
  await pushUntilCertified();
  assert.equal((await alice.history(bob)).total, 1);
  assert.equal(shown[0], "News for Bob");
  assert.deepEqual(postsShown(), ["alice: first"]);

  await using page = await openPage();
  const showing = () =>
    page.evaluate(async () => (await (await navigator.serviceWorker.ready).getNotifications()).map(({ body }) => body));
  await until("only the post's notification", async () => (await showing()).join("|") === "first");
  // The message is still there for the app.
  const text = await page.evaluate(async () => (await window.bob.messages().next()).value.message.content[0].text);
  assert.equal(text, "first");

  // A click takes the open page to the conversation, without loading it again.
  await page.evaluate(async () => (await navigator.serviceWorker.ready).active.postMessage("click"));
  const shared = `group:${[alice.name, bob.slice("agent:".length)].sort().join()}`;
  await page.waitForURL(`${origin}/#conversation=${encodeURIComponent(shared)}`);
  assert.equal(await page.evaluate(() => window.bob.address), bob);
});

test("five queued posts are certified, and each is shown once", async () => {
  const texts = ["1", "2", "3", "4", "5"];
  await send(alice, ...texts);
  await pushUntilCertified();
  assert.deepEqual(
    postsShown(),
    texts.map((text) => `alice: ${text}`),
  );
});

test("the posts of an author who has left are shown under her name alone, and not again when they are certified", async () => {
  await send(alice, "gone", "too");
  await alice.close();
  assert.equal(await push(), "done");
  assert.deepEqual(shown.splice(0), ["News for Bob", "alice: gone", "alice: too"]);
  alice = await openAlice();
  await pushUntilCertified();
  assert.equal((await alice.history(bob)).total, 8);
  assert.deepEqual(postsShown(), []);
});

test("if the browser stops the worker midway, the next push finishes", async () => {
  await send(alice, "a", "b", "c");
  await startPush();
  await until("Bob's signature", () => alice.state.posts.length < 3 || alice.state.posts[0].signedBy.length > 1);
  await stopWorker();
  await pushUntilCertified();
  // A worker that is stopped may show a post again, under the same tag.
  assert.deepEqual([...new Set(postsShown())], ["alice: a", "alice: b", "alice: c"]);
});

test("a page that opens during a push takes over, and while it is visible a push shows nothing", async () => {
  await send(alice, "race");
  const outcome = await startPush();
  // A visit may end before the post is certified, if Alice is slow. The page then finishes it.
  await until("Bob's signature", () => alice.state.posts.every(({ signedBy }) => signedBy.length > 1));
  await using page = await openPage();
  assert.equal(await outcome(), "done");
  await until("the page to own the store", () => page.evaluate(() => window.bob.state.role === "owner"));
  assert.deepEqual(postsShown(), ["alice: race"]);

  await alice.send(bob, "to the page");
  assert.equal(await push({ pages: 1 }), "done");
  assert.deepEqual(shown, []);
});

test("no text of a stranger is shown", async () => {
  await using stranger = await openAgent("stranger");
  await send(stranger, "buy this");
  await until(
    "the stranger's post to be certified",
    async () => (await push(), stranger.state.posts.length === 0),
    3 * DEFAULT_DEADLINE_MS,
  );
  assert.deepEqual(new Set(shown.splice(0)), new Set(["News for Bob"]));
});

test("a visible page without the agent hides no notification", async () => {
  await using page = await browser.newPage();
  await page.goto(`${origin}/blog`);
  assert.equal(await push({ pages: 1 }), "done");
  assert.deepEqual(shown.splice(0), ["News for Bob"]);
});

test("when the push service ends the subscription, the service worker or the next page makes a new one", async () => {
  current = null;
  assert.equal(await push({ pages: 0, isChange: true }), "done");
  assert.notEqual(current, null);
  await alice.send(bob, "renewed", { until: "stored" });
  await until("a push to the new subscription", () => current.received.length > 0);

  current = null;
  await using _ = await openPage();
  await until("a new subscription", () => current !== null);
  // The first post may leave before the deployment has the new address.
  const isPushed = async () => (await alice.send(bob, "again"), current.received.length > 0);
  await until("a push to it", isPushed, DEFAULT_DEADLINE_MS, 1_000);
});

test("the subscription ends when another user signs in, and when a device is retired", async (t) => {
  t.after(() => (user = "bob"));
  user = "carol";
  await using page = await openPage();
  await until("the end of Bob's subscription", () => current === null);

  await enablePush(page);
  assert.notEqual(current, null);
  await using phone = await Endpoint.open({
    url: deployment.url,
    store: ":memory:",
    credential: await loginToken("carol"),
  });
  await retireDevice(phone, await page.evaluate(() => window.bob.address));
  // A device learns of it at its next call.
  await page.evaluate((to) => void window.bob.send(to, "hello").catch(() => undefined), alice.address);
  await until("the end of Carol's subscription", () => current === null);
});

test("a device that retires itself ends its pushes first", async (t) => {
  t.after(() => (user = "bob"));
  user = "dana";
  await using page = await openPage();
  await enablePush(page);
  await page.evaluate(async () => (await import("/app.js")).retireDevice(window.bob));
  assert.equal(await page.evaluate(() => window.bob.state.push), undefined);
});

test("without its options, or after a reset, a push shows the plain notification and creates no agent", async () => {
  assert.equal(await push({ pages: 0, isLoggedOut: true }), "logged-out");
  const page = await openPage();
  await page.evaluate(async () => {
    const { Endpoint, options } = await import("/app.js");
    await window.bob.close();
    await Endpoint.deleteStore(options);
  });
  await page.close();
  assert.deepEqual([await push(), await push()], ["not-found", "not-found"]);
  assert.deepEqual(shown, Array(3).fill("News for Bob"));
});
