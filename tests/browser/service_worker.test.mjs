// Tests push handling in a service worker. Bob's browser has no page open, so its service worker receives real push
// events and signs Alice's posts on his behalf. Both are users with a login, so the service worker must find Bob's
// device and identify Alice by her user id.
//
// Chromium cannot reach its push service in this environment. The app's server therefore keeps a subscription with a
// local push service, and DevTools delivers that service's payload.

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

/**
 * Patches `PushManager` to use the subscription that the app's server keeps with the local push service. Runs in every
 * page and in the service worker.
 */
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

/**
 * Installs the service worker's event handlers, which report each notification and the outcome of each push to the
 * app's server. Runs in the service worker.
 */
function serviceWorker({ handleNotificationClick, handlePush, handleSubscriptionChange }, options) {
  const report = (entry) => fetch("/report", { method: "POST", body: JSON.stringify(entry) });
  const show = self.registration.showNotification.bind(self.registration);
  self.registration.showNotification = async (title, details) => {
    await show(title, details);
    await report({ shown: details.body === undefined ? title : `${title}: ${details.body}` });
  };
  const onPush = async (event) => {
    const { id, pages, isLoggedOut, isChange } = event.data.json();
    // Wait for the expected number of pages, because a page that the test has closed stays in the client list briefly.
    while (pages !== undefined && (await self.clients.matchAll({ includeUncontrolled: true })).length !== pages)
      await fetch("/");
    const given = isLoggedOut ? Promise.reject({ code: "logged-out" }) : options;
    // DevTools cannot send `pushsubscriptionchange`, so a push with `isChange` simulates it.
    const outcome = await (isChange ? handleSubscriptionChange : handlePush)(event, given).then(
      () => "done",
      (error) => error.code ?? error.message,
    );
    await report({ id, outcome });
  };
  self.addEventListener("push", (event) => event.waitUntil(onPush(event)));
  // DevTools cannot click a notification, so a message simulates the click. The resulting error is ignored, because the
  // browser refuses to focus a window without a real click.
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
/** The browser's current push subscription, its first subscription, and the user who is logged in. */
let current = null;
let first = undefined;
let user = "bob";

const openAgent = (name) => Endpoint.open({ url: deployment.url, name, store: ":memory:", credential: PROGRAM_KEY });
const openAlice = async () =>
  Endpoint.open({ url: deployment.url, store: ":memory:", credential: await loginToken("alice") });
const bundle = async (contents) =>
  (await build({ stdin: { contents, resolveDir: project.path }, bundle: true, format: "esm", write: false }))
    .outputFiles[0].text;

/** Serves the test app. A login token is issued only to requests that carry the page's session cookie. */
async function serveApp() {
  const options = `{ url: "${deployment.url}", wasm: "/client.wasm", credential: async () => (await fetch("/token")).text() }`;
  const files = {
    "/": ["text/html", "<title>app</title>"],
    "/app.js": [
      "text/javascript",
      await bundle(`export { Endpoint } from "@conclave/client"; export { retireDevice, signOut } from "@conclave/client/app";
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
  // Use a persistent profile, because neither a private profile nor the headless shell supports notifications.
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

/**
 * Delivers pushes until Alice's posts are certified. One push is enough unless the machine is so busy that Alice does
 * not respond for several seconds.
 */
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

/** Sends `texts` to Bob, and waits until the backend has stored the posts. */
async function send(from, ...texts) {
  for (const text of texts) from.send(bob, text).catch(() => undefined);
  await until(
    "the posts to leave",
    () => from.state.posts.filter(({ stage }) => stage !== "recorded").length === texts.length,
  );
  await from.settled({ quietMs: 0 });
}

/** Returns the post notifications shown since the last call, without the generic "News for Bob" notification. */
const postsShown = () => shown.splice(0).filter((text) => text !== "News for Bob");

test("a first post is certified with no page open, and its notification replaces the generic one", async () => {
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
  // The message is still available to the app after the service worker has handled it.
  const text = await page.evaluate(async () => (await window.bob.messages().next()).value.message.content[0].text);
  assert.equal(text, "first");

  // Clicking the notification navigates the open page to the conversation without reloading it.
  await page.evaluate(async () => (await navigator.serviceWorker.ready).active.postMessage("click"));
  const shared = `group:${[alice.name, bob.slice("agent:".length)].sort().join()}`;
  await page.waitForURL(`${origin}/#conversation=${encodeURIComponent(shared)}`);
  assert.equal(await page.evaluate(() => window.bob.address), bob);
});

test("five queued posts are certified, and each produces one notification", async () => {
  const texts = ["1", "2", "3", "4", "5"];
  await send(alice, ...texts);
  await pushUntilCertified();
  assert.deepEqual(
    postsShown(),
    texts.map((text) => `alice: ${text}`),
  );
});

test("an offline author's posts each produce a notification, which is not repeated on certification", async () => {
  await send(alice, "gone", "too");
  await alice.close();
  assert.equal(await push(), "done");
  assert.deepEqual(shown.splice(0), ["News for Bob", "alice: gone", "alice: too"]);
  alice = await openAlice();
  await pushUntilCertified();
  assert.equal((await alice.history(bob)).total, 8);
  assert.deepEqual(postsShown(), []);
});

test("the next push finishes certifying posts if the browser stops the service worker midway", async () => {
  await send(alice, "a", "b", "c");
  await startPush();
  await until("Bob's signature", () => alice.state.posts.length < 3 || alice.state.posts[0].signedBy.length > 1);
  await stopWorker();
  await pushUntilCertified();
  // Ignore duplicates, because a service worker that was stopped may repeat a notification with the same tag.
  assert.deepEqual([...new Set(postsShown())], ["alice: a", "alice: b", "alice: c"]);
});

test("a page opened during a push takes over the store, and suppresses notifications while visible", async () => {
  await send(alice, "race");
  const outcome = await startPush();
  // If Alice is slow, the service worker may finish before the post is certified. The page then completes the
  // certification.
  await until("Bob's signature", () => alice.state.posts.every(({ signedBy }) => signedBy.length > 1));
  await using page = await openPage();
  assert.equal(await outcome(), "done");
  await until("the page to own the store", () => page.evaluate(() => window.bob.state.role === "owner"));
  assert.deepEqual(postsShown(), ["alice: race"]);

  await alice.send(bob, "to the page");
  assert.equal(await push({ pages: 1 }), "done");
  assert.deepEqual(shown, []);
});

test("notifications do not include the text of a stranger's post", async () => {
  await using stranger = await openAgent("stranger");
  await send(stranger, "buy this");
  await until(
    "the stranger's post to be certified",
    async () => (await push(), stranger.state.posts.length === 0),
    3 * DEFAULT_DEADLINE_MS,
  );
  assert.deepEqual(new Set(shown.splice(0)), new Set(["News for Bob"]));
});

test("a visible page that has not opened the agent does not suppress notifications", async () => {
  await using page = await browser.newPage();
  await page.goto(`${origin}/blog`);
  assert.equal(await push({ pages: 1 }), "done");
  assert.deepEqual(shown.splice(0), ["News for Bob"]);
});

test("the service worker or the next page renews a subscription that the push service has dropped", async () => {
  current = null;
  assert.equal(await push({ pages: 0, isChange: true }), "done");
  assert.notEqual(current, null);
  await alice.send(bob, "renewed", { until: "stored" });
  await until("a push to the new subscription", () => current.received.length > 0);

  current = null;
  await using _ = await openPage();
  await until("a new subscription", () => current !== null);
  // Keep sending, because the first post may be published before the deployment has the new push address.
  const isPushed = async () => (await alice.send(bob, "again"), current.received.length > 0);
  await until("a push to it", isPushed, DEFAULT_DEADLINE_MS, 1_000);
});

test("the push subscription is removed when another user signs in or the device is retired", async (t) => {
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
  // A device discovers that it has been retired on its next call to the backend.
  await page.evaluate((to) => void window.bob.send(to, "hello").catch(() => undefined), alice.address);
  await until("the end of Carol's subscription", () => current === null);
});

test("a device that retires itself also disables its push notifications", async (t) => {
  t.after(() => (user = "bob"));
  user = "dana";
  await using page = await openPage();
  await enablePush(page);
  await page.evaluate(async () => (await import("/app.js")).retireDevice(window.bob));
  assert.equal(await page.evaluate(() => window.bob.state.push), undefined);
});

for (const [state, isOpen] of [
  ["open", true],
  ["closed", false],
]) {
  test(`signOut() cancels the push subscription and closes the notifications if the endpoint is ${state}`, async (t) => {
    t.after(() => (user = "bob"));
    user = `erin-${state}`;
    await using page = await openPage();
    await enablePush(page);
    await page.evaluate(async (usesEndpoint) => {
      const { options, signOut } = await import("/app.js");
      const registration = await navigator.serviceWorker.ready;
      for (const tag of ["conclave", "conclave hash", "the app's"])
        await registration.showNotification("News", { tag });
      if (!usesEndpoint) await window.bob.close();
      await signOut(usesEndpoint ? window.bob : options);
    }, isOpen);
    assert.equal(current, null);
    if (isOpen) assert.equal(await page.evaluate(() => window.bob.state.push), undefined);
    const listNotifications = () => navigator.serviceWorker.ready.then((ready) => ready.getNotifications());
    await until("only the app's own notification", async () => {
      const tags = await page.evaluate(`(${listNotifications})().then((all) => all.map(({ tag }) => tag))`);
      return tags.join() === "the app's";
    });
    await page.evaluate(`(${listNotifications})().then(([own]) => own.close())`);
  });
}

test("after a logout or deleteStore(), a push shows the generic notification and creates no agent", async () => {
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
