// Follows docs/quick-start.md on a machine without Rust, and tests the app that it makes. The commands, addresses and buttons come
// from the page. Only the port differs, and a slow link is in front of it. There is one install, so each test continues where the one
// before ended.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { after, before, describe, test } from "node:test";
import { chromium } from "playwright-core";
import { assertAccessible, assertAccessibleInBothThemes } from "../support/accessibility.mjs";
import { ApprovalApp, USER, approveAfterLosingData } from "../support/approval_app.mjs";
import { LAUNCH, launch } from "../support/browser.mjs";
import { root } from "../support/project.mjs";
import { PushReceiver } from "../support/push.mjs";
import { request } from "../support/raw.mjs";
import { Relay } from "../support/relay.mjs";
import {
  RELEASE,
  UserMachine,
  assertServesNoSecret,
  finished,
  limits,
  pressCtrlC,
  ready,
  serving,
} from "../support/release.mjs";
import { SOON_MS, until } from "../support/until.mjs";

const guide = fs.readFileSync(path.join(root, "docs/quick-start.md"), "utf8");

/** The code blocks, by the name in their fence, as in `sh start`. */
const blocks = Object.fromEntries(
  [...guide.matchAll(/^```\w+ ?(\S*)\n([^]*?)^```$/gm)].map(([, name, text]) => [name, text]),
);
const [INIT, ...START] = blocks.start.trim().split("\n");
const [APP, VERIFY] = guide.match(/(?<=<http:\/\/127\.0\.0\.1:8787)[^>]+/g);
const PRESSES = [...guide.matchAll(/[Pp]ress \*\*(.+?)\*\*/g)].map(([, label]) => label);

const WRANGLER_DEV = "npx wrangler dev --ip 127.0.0.1 --port 0 --inspector-port 0";
const PRIVATE_FILES = ["agent.db", "agent.db-wal", "history.jsonl", "receipt.json"];
const COOKIE = { cookie: `stand-in-user=${USER}` };

const press = (page, name) => page.getByRole("button", { name }).click();
const reject = (page) => press(page, "Reject").then(() => press(page, "Send rejection"));
const shows = (page, status) => page.getByRole("status").filter({ hasText: status }).first().waitFor();
const newest = (page) => page.getByRole("region", { name: "History" }).getByRole("article").first();

describe("the quick start", () => {
  const user = new UserMachine();
  const links = [];
  let browser, server, origin, app, story, pushService;

  /** The running app, behind a new link. */
  async function appBehindLink(tripMs = 50) {
    const link = Object.assign(await Relay.start(origin), { tripMs });
    links.push(link);
    return Object.assign(new ApprovalApp(browser, link.url), { link });
  }

  before(async () => {
    Object.assign(user.env, { WRANGLER_SEND_METRICS: "false", CLOUDFLARE_CF_FETCH_ENABLED: "false", NO_COLOR: "1" });
    fs.cpSync(RELEASE, user.file("packages"), { recursive: true });
    await finished(user.install(INIT));
  });
  // A hook of its own, so that the install does not use up its time limit.
  before(async () => {
    server = user.shell(`${START.join("\n")} -- --port 0`);
    origin = await serving(server);
    user.folder = user.file("my-app");
    browser = await launch();
    app = await appBehindLink();
    pushService = await PushReceiver.start();
  });
  after(async () => {
    await Promise.all([browser?.close(), pushService?.stop()]);
    for (const link of links) link.stop();
    await user.stop();
  });

  /** Closes the pages, stops the server, and starts `command` on the same data. */
  async function restart(command) {
    for (const context of browser.contexts()) await context.close();
    await pressCtrlC(server);
    server = user.shell(command);
    origin = await serving(server);
    app = await appBehindLink();
  }

  /** Vite loads the Worker at its first request. On a busy machine, that takes longer than a page waits for an answer. */
  const loadWorker = () => fetch(`${app.backend}/verify/`);

  /** Stops the server, and continues in a new app from the plain template. It takes over the packages, so it must need no others. */
  async function moveToPlainApp(name) {
    await user.run(0, "init", name, "--template", "plain", "--from", RELEASE, "--no-install");
    const [plain, installed] = [`${name}/`, ""].map((folder) => JSON.parse(user.read(`${folder}package.json`)));
    assert.partialDeepStrictEqual(installed, {
      dependencies: plain.dependencies,
      devDependencies: plain.devDependencies,
    });
    await pressCtrlC(server);
    fs.renameSync(user.file("node_modules"), user.file(`${name}/node_modules`));
    user.folder = user.file(name);
  }

  test("the first start prints no warning", () => {
    assert.doesNotMatch([...server.lines, server.stderr].join("\n"), /WARNING/);
  });

  test("Vite serves none of the app's secrets", () => assertServesNoSecret(user, origin, ...PRIVATE_FILES));

  test("Cloudflare's limits are counted under Vite", async () => {
    await loadWorker();
    assert.ok((await limits.take()).events > 0);
  });

  test("the page's commands and buttons lead to a receipt, for a user who is new", async () => {
    await finished(user.shell("! command -v cargo && ! command -v rustc"));
    const page = await app.open(await app.newDevice(), APP);
    await page.getByLabel("Email").fill("reader@example.org");
    await assertAccessibleInBothThemes(page);
    const downloads = [];
    for (const label of PRESSES) {
      if (label === "Approve") {
        // The buttons change their colours when they become ready, which must not happen during the check.
        await page.getByRole("button", { name: label }).click({ trial: true });
        await assertAccessibleInBothThemes(page);
      }
      const download = /pdf|receipt/.test(label) && page.waitForEvent("download");
      await press(page, label);
      if (download) downloads.push((await download).suggestedFilename());
    }
    assert.match(downloads.join(" "), /^quote\.pdf receipt-.+\.json$/);
    assert.equal(await page.getByRole("link", { name: "Check a receipt" }).getAttribute("href"), VERIFY);

    await page.getByRole("log").getByText("I have ordered the chairs").waitFor();
    await page.getByRole("textbox", { name: "Message" }).fill("Do you sell tables?");
    await press(page, "Send");
    await page.getByRole("log").getByText("all I can buy is chairs").waitFor();
    assert.equal(await page.getByRole("log").getByRole("listitem").count(), 3, "the approval's own posts are left out");
    await newest(page).locator("summary").click();
    assert.doesNotMatch(await page.locator("body").innerText(), /agent:|user:|certified/);
    assert.deepEqual(app.errors, []);
  });

  test("with plain wrangler dev, a person who has cleared the site's data approves, a second device shows it, and an outsider checks it", async () => {
    await restart(`${WRANGLER_DEV} --var CONCLAVE_PUSH_LOCAL_ORIGINS:${pushService.origin}`);
    story = await approveAfterLosingData(app, user.folder);
    for (const page of [story.laptop, story.phone]) await assertAccessibleInBothThemes(page);
    assert.deepEqual(app.errors, []);
  });

  test("the person retires the device that was lost, and rejects the next request on the phone", async () => {
    const { laptop, phone } = story;
    const devices = laptop.getByRole("region", { name: "Your devices" }).getByRole("listitem");
    await devices.nth(2).waitFor();
    laptop.once("dialog", (dialog) => dialog.accept());
    await press(devices.first(), "Retire");
    await devices.first().getByText("Retired").waitFor();

    await press(laptop, "Start a purchase");
    await reject(phone);
    await shows(laptop, "Rejected");
  });

  test("the person lowers the quantity, and the shop orders only that", async () => {
    const { phone } = story;
    await press(phone, "Start a purchase");
    await press(phone, "Change quantity");
    await phone.getByRole("textbox", { name: "quantity" }).fill("4");
    await phone.getByRole("alert").filter({ hasText: "maximum" }).waitFor();
    await phone.getByRole("textbox", { name: "quantity" }).fill("2");
    await press(phone, "Approve");
    await shows(phone, "Approved with changes");
    await newest(phone).locator("summary").click();
    assert.match(await newest(phone).innerText(), /Old\s+3\s+New\s+2/);
    await phone.getByRole("log").getByText("2 for 820 EUR").waitFor();
  });

  test("an order that is repeated after a lost answer is asked once, and only its user can cancel it", async () => {
    const { laptop, phone } = story;
    const orders = [];
    laptop.on("request", (call) => call.url().includes("/api/orders") && orders.push(call.url()));
    await laptop.route(/api\/orders/, (route) => route.fetch().then(() => route.abort()), { times: 1 });
    await press(laptop, "Start a purchase");
    await laptop.getByRole("alert").waitFor();
    await Promise.all([laptop.waitForResponse(/api\/orders/), press(laptop, "Start a purchase")]);
    assert.deepEqual(orders, [orders[0], orders[0]]);

    const headers = { cookie: "stand-in-user=erin@example.org" };
    assert.equal((await fetch(orders[0], { method: "DELETE", headers })).status, 404);
    await press(laptop, "Cancel the order");
    await shows(phone, "Withdrawn");
    await phone.getByText("Nothing to approve").waitFor();
  });

  test("a program asks over HTTP with the secret that init has made, and the person approves on the page", async () => {
    const { phone } = story;
    const [, secret] = /^APPROVALS_SECRET=(whsec_.{44})$/m.exec(user.read(".dev.vars"));
    const body = JSON.stringify({ to: `user:${USER}`, key: "refund/7", text: "Refund 80 EUR?" });
    const ask = (headers) =>
      fetch(`${origin}/conclave/approvals?wait=50`, {
        method: "POST",
        headers: { "content-type": "application/json", ...headers },
        body,
      });
    assert.equal((await ask(COOKIE)).status, 401);
    const [answer] = await Promise.all([ask({ authorization: `Bearer ${secret}` }), press(phone, "Approve")]);
    assert.equal((await answer.json()).status, "approved");
    await story.laptop.getByText("Nothing to approve").waitFor();
  });

  test("a tab warns before it closes with a decision that has not left", async () => {
    const { laptop } = story;
    await press(laptop, "Start a purchase");
    await laptop.getByRole("button", { name: "Reject" }).click({ trial: true });
    const release = app.link.hold();
    try {
      await reject(laptop);
      await shows(laptop, "Sending");
      const [dialog] = await Promise.all([laptop.waitForEvent("dialog"), laptop.close({ runBeforeUnload: true })]);
      assert.equal(dialog.type(), "beforeunload");
      await dialog.dismiss();
    } finally {
      release();
    }
    await laptop.getByText("Nothing to approve").waitFor();
  });

  // A busy machine may need more than 100 ms to sign. So the tab closes at the first fact: its link has got a whole call that publishes.
  test("on a link of 100 ms, a tab that closes as soon as its decision leaves has approved, with a whole receipt", async (t) => {
    // Only a device that was sent the request gets its outcome.
    const other = await app.signIn(await app.newDevice(), "hasty@example.org");
    const slow = await appBehindLink(100);
    const tab = await slow.signIn(await slow.newDevice(), "hasty@example.org");
    await slow.ask(tab.context());
    // Once a later post is certified, the tab has nothing else to publish.
    await tab.getByRole("textbox", { name: "Message" }).fill("One moment");
    await press(tab, "Send");
    await tab.locator("[data-status=certified]", { hasText: "all I can buy" }).waitFor();
    await tab.getByRole("button", { name: "Approve" }).click({ trial: true });
    await slow.link.idle();

    await tab.evaluate(() => addEventListener("click", () => console.log(Date.now())));
    const [click] = await Promise.all([tab.waitForEvent("console"), slow.approve(tab)]);
    const clickMs = Number(click.text()) - (Date.now() - performance.now());
    const isDecision = ({ call, atMs, missingBytes }) => /Publish/.test(call) && atMs > clickMs && missingBytes === 0;
    const { atMs } = await until("the decision to leave", () => slow.link.events.find(isDecision), SOON_MS, 1);
    await tab.context().close();
    t.diagnostic(`the decision left ${Math.round(atMs - clickMs)} ms after the click`);

    await app.showsApproved(other);
    const files = await app.saveEvidence(other, user.file("closed-tab"));
    assert.match(await user.run(0, "verify", ...files, "--key", await app.serverKey()), /hasty@example.org approved/);
    await other.context().close();
  });

  test("a new browser shows an approval that had ended before it, with its receipt and its file", async () => {
    const page = await app.signIn(await app.newDevice(), "hasty@example.org");
    await app.showsApproved(page);
    const files = await app.saveEvidence(page, user.file("new-browser"));
    assert.match(await user.run(0, "verify", ...files, "--key", await app.serverKey()), /hasty@example.org approved/);
    await page.context().close();
  });

  test("each browser has its own chat with the shop, and both show one safety number", async () => {
    const first = await app.signIn(await app.newDevice(), "mover@example.org");
    await app.ask(first.context());
    await first.getByRole("textbox", { name: "Message" }).fill("Remember this");
    await press(first, "Send");
    await first.locator("[data-status=certified]", { hasText: "all I can buy" }).waitFor();

    const second = await app.signIn(await app.newDevice(), "mover@example.org");
    await second.getByRole("textbox", { name: "Message" }).fill("And this");
    await press(second, "Send");
    await second.locator("[data-status=certified]", { hasText: "all I can buy" }).waitFor();
    assert.equal(await second.getByRole("log").getByRole("listitem").count(), 2);
    await first.reload();
    await first.getByText("Remember this").waitFor();
    assert.equal(await first.getByRole("log").getByRole("listitem").count(), 2);
    await first.getByText(await second.getByText(/Safety number: \d/).innerText()).waitFor();
    for (const page of [first, second]) await page.context().close();
  });

  // Chromium cannot reach its push service here. So the page subscribes at a local one, and DevTools delivers its payloads.
  test("with no tab open, a notification shows the question alone, and goes when the request is withdrawn", async (t) => {
    const subscription = pushService.subscription();
    // Neither a private profile nor the headless shell has notifications.
    const options = { ...LAUNCH, baseURL: app.origin, permissions: ["notifications"] };
    const device = await chromium.launchPersistentContext(user.file("profile"), options);
    t.after(() => device.close());
    device.setDefaultTimeout(2 * SOON_MS);
    await device.addInitScript(({ endpoint, keys }) => {
      const getKey = (name) => Uint8Array.fromBase64(keys[name], { alphabet: "base64url" }).buffer;
      if (isSecureContext) PushManager.prototype.subscribe = async () => ({ endpoint, getKey });
    }, subscription.toJSON());
    const devtools = await device.newCDPSession(device.pages()[0]);
    let registrationId;
    devtools.on(
      "ServiceWorker.workerVersionUpdated",
      ({ versions }) => (registrationId ??= versions[0]?.registrationId),
    );
    await devtools.send("ServiceWorker.enable");

    const person = new ApprovalApp(browser, app.origin);
    const page = await person.signIn(device, "away@example.org");
    await press(page, "Notify me");
    await page.getByRole("button", { name: "Stop notifying me" }).waitFor();
    // A device is notified only in a conversation that it knows.
    await person.ask(device);
    await reject(page);
    await page.getByText("I have ordered nothing").waitFor();
    await page.close();

    const [worker] = device.serviceWorkers();
    // The init script does not reach the worker. Without a subscription, each push would try the real service for up to 20 seconds.
    await worker.evaluate((endpoint) => {
      PushManager.prototype.getSubscription = async () => ({ endpoint });
    }, subscription.toJSON().endpoint);
    // Chromium forgets a notification that is listed while it is being shown. So the test looks only when every push has ended.
    await worker.evaluate(() => {
      const { waitUntil } = ExtendableEvent.prototype;
      self.endedPushes = 0;
      PushEvent.prototype.waitUntil = function (work) {
        const count = () => (self.endedPushes += 1);
        waitUntil.call(this, work.finally(count));
      };
    });
    const shown = () =>
      worker.evaluate(async () =>
        (await self.registration.getNotifications()).map((one) => `${one.title}: ${one.body}`),
      );
    const earlier = subscription.payloads.length;
    let delivered = earlier;
    async function pushUntil(what, isDone) {
      const deliver = (payload) =>
        devtools.send("ServiceWorker.deliverPushMessage", {
          origin: app.origin,
          registrationId,
          data: JSON.stringify(payload),
        });
      const probe = async () => {
        while (delivered < subscription.payloads.length) await deliver(subscription.payloads[delivered++]);
        const ended = await worker.evaluate(() => self.endedPushes);
        return earlier + ended === delivered && isDone(await shown());
      };
      await until(what, probe, 2 * SOON_MS, 200);
    }
    const QUESTION = "shop: Buy up to 3 office chairs for 410 EUR each?";
    await device.request.post("/api/orders?id=while-away");
    await pushUntil("the question", (texts) => texts.includes(QUESTION));
    await device.request.delete("/api/orders?id=while-away");
    await pushUntil("the question to go", (texts) => !texts.includes(QUESTION));
  });

  test("a user gets 10 orders a minute, and Cloudflare's limits are counted", async () => {
    const order = async (user) =>
      (await request(app.origin, "/api/orders?id=eager", { headers: { cookie: `stand-in-user=${user}` } })).status;
    let accepted = 0;
    // A new minute may begin on the way.
    while (accepted <= 20 && (await order("eager@example.org")) === 202) accepted += 1;
    assert.ok(accepted >= 10 && accepted <= 20, `${accepted} orders`);
    assert.ok((await limits.take()).rowsWritten > 0, "the probe runs under wrangler");
  });

  test("the built page runs no injected script, and another site cannot start an order", async () => {
    await assert.rejects(story.phone.addScriptTag({ content: "window.injected = true" }), /Content Security Policy/);
    const headers = { ...COOKIE, origin: "https://elsewhere.example" };
    assert.equal((await request(app.origin, "/api/orders", { headers })).status, 403);
  });

  test("the command checks the receipt, and notices a changed price", async () => {
    fs.copyFileSync(story.files[0], user.file("receipt.json"));
    assert.ok((await finished(user.shell(blocks.check), 4)).includes(`${USER} approved`));
    await user.run(0, "verify", ...story.files, "--key", await app.serverKey());
    user.write("receipt.json", user.read("receipt.json").replaceAll("410 EUR", "419 EUR"));
    await finished(user.shell(blocks.check), 1);
  });

  test("the stand-in login believes nobody under a public name, even with its variable", async () => {
    const order = async (host) => (await request(app.origin, "/api/orders", { headers: { ...COOKIE, host } })).status;
    assert.deepEqual([await order("my-app.example"), await order(new URL(app.origin).host)], [401, 202]);
    const login = { headers: { host: "my-app.example" }, body: `email=${USER}` };
    assert.equal((await request(app.origin, "/api/login", login)).status, 403);
    for (const context of browser.contexts()) await context.close();
    await pressCtrlC(server);
  });

  test("the app's own test passes", async () => {
    assert.match(await finished(user.shell(blocks.test)), /pass 1$/m);
  });

  // Cloudflare starts a Worker before it accepts the upload. A deploy sends no `.dev.vars`.
  test("a dry run of wrangler deploy works, but the Worker that it would upload does not start", async () => {
    const output = await finished(user.shell("npx wrangler deploy --dry-run --outdir upload"));
    assert.match(output, /env\.Shop/);
    assert.doesNotMatch(output, /STAND_IN_LOGIN/);
    const { build, assets, ...settings } = JSON.parse(user.read("wrangler.jsonc").replace(/^ *\/\/.*$/gm, ""));
    user.write("upload/wrangler.json", JSON.stringify({ ...settings, main: "index.js", no_bundle: true }));
    const start = `import("conclave/testing").then(({ startApp }) => startApp({ config: "upload/wrangler.json" })).then((app) => app.stop())`;
    assert.match(await finished(user.spawn(["node", "-e", start]), 1), /To deploy, replace worker\/login\.ts/);
  });

  test("the page has no commands but those that run here", () => {
    const commands = Object.keys(blocks).filter((name) => !name.includes("/"));
    assert.deepEqual(commands, ["start", "check", "test", "backend"]);
  });

  test("the backend also runs alone", async () => {
    server = user.shell(blocks.backend);
    assert.ok((await fetch(`${await ready(server)}/demo/`)).ok);
    assert.match(server.stderr, /Native gRPC +on the same port/);
  });

  test("the plain template gives two windows that talk, and a link from elsewhere registers no name", async () => {
    await moveToPlainApp("plain");
    await finished(user.shell("npx wrangler deploy --dry-run"));
    await restart("npm run dev -- --port 0");
    assert.doesNotMatch(server.stderr, /WARNING/);
    await assertServesNoSecret(user, origin, ...PRIVATE_FILES);
    await loadWorker();

    const alice = await app.open(await app.newDevice(), "/?name=lured&to=bob");
    await alice.getByRole("button", { name: /Start|Send/ }).waitFor();
    assert.deepEqual(await alice.evaluate(() => indexedDB.databases()), []);
    await assert.rejects(alice.addScriptTag({ content: "window.injected = true" }), /Content Security Policy/);
    await alice.getByLabel("Your name").fill("alice");
    await press(alice, "Start");
    const [bob] = await Promise.all([
      alice.context().waitForEvent("page"),
      alice.getByText("Open bob's window").click(),
    ]);
    for (const page of [alice, bob]) await page.getByLabel("Message").waitFor();
    await alice.getByLabel("Message").fill("hello, Bob");
    await press(alice, "Send");
    await bob.getByRole("listitem").filter({ hasText: "hello, Bob" }).filter({ hasText: "certified" }).waitFor();
    await assertAccessible(bob);

    const [download] = await Promise.all([bob.waitForEvent("download"), press(bob, "Export")]);
    await download.saveAs(user.file("history.jsonl"));
    const output = await user.run(4, "verify", "history.jsonl");
    const [fingerprint] = /([\dA-F]{4} ){3,}[\dA-F]{4}/.exec(output);
    user.write(fingerprint, "a forger's file, which must not be read");
    await user.run(0, "verify", "history.jsonl", "--key", fingerprint);
    await user.run(2, "verify", "history.jsonl", "--key", "no key");
  });
});
