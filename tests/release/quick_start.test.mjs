// Follows docs/quick-start.md on a machine without Rust, and tests the resulting chat app. The commands, URLs and
// button labels come from the guide. The only differences are the port, the source of our packages, and a relay that
// adds network latency. The packages are installed once, so each test depends on the previous one, and the plain
// template reuses the chat app's `node_modules`.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import fs from "node:fs";
import { after, before, describe, test } from "node:test";
import { createClient } from "@connectrpc/connect";
import { createGrpcTransport } from "@connectrpc/connect-node";
import { GATEWAY_PROGRAM } from "../../apps/cli/shared/package_contents.mjs";
import { GATEWAY_PACKAGE } from "../../apps/cli/shared/native_binaries.mjs";
import { assertAccessible, assertAccessibleInBothThemes } from "../support/accessibility.mjs";
import { launch } from "../support/browser.mjs";
import { exportTo, press, send, waitForCertified } from "../support/chat_page.mjs";
import { Code, connect, expectFailure } from "../support/clients.mjs";
import { NotifiedDevice } from "../support/notified_device.mjs";
import { findInOrigin } from "../support/origin_storage.mjs";
import { PushReceiver } from "../support/push.mjs";
import { request } from "../support/raw_http.mjs";
import { Relay } from "../support/relay.mjs";
import {
  RELEASE,
  UserMachine,
  assertServesNoSecret,
  waitForExit,
  limits,
  pressCtrlC,
  waitUntilReady,
  waitUntilServing,
} from "../support/release.mjs";
import { read } from "../support/samples.mjs";
import { StarterApp, USER } from "../support/starter_app.mjs";
import { until } from "../support/until.mjs";
import { ConfigurationService } from "../support/wire.mjs";

const GUIDE = read("docs/quick-start.md");

/** The guide's code blocks, keyed by the label on their fence, as in `sh start`. */
const BLOCKS = Object.fromEntries(
  [...GUIDE.matchAll(/^```\w+ ?(\S*)\n([^]*?)^```$/gm)].map(([, name, code]) => [name, code]),
);
const [INIT, ...START] = BLOCKS.start.trim().split("\n");
const [HOME_PATH, VERIFY_PATH] = GUIDE.match(/(?<=<http:\/\/127\.0\.0\.1:8787)[^>]+/g);

const WRANGLER_DEV = "npx wrangler dev --ip 127.0.0.1 --port 0 --inspector-port 0";
const ROUTES_OPTION = "--no-infer-origin-from-routes";
const PRIVATE_FILES = ["agent.db", "agent.db-wal", "history.jsonl"];
const COOKIE = { cookie: `stand-in-user=${USER}` };
const ANN = "ann@example.org";
const PHONE = { viewport: { width: 390, height: 844 } };

const lineOf = (page, name) => page.locator(".conclave-summary", { hasText: name });

describe("the quick start", () => {
  const user = new UserMachine();
  const links = [];
  let browser, server, origin, app, pushService, dana, ann;

  /** Returns a `StarterApp` that reaches the running server through a new relay with added latency. */
  async function appBehindLink() {
    const link = Object.assign(await Relay.start(origin), { tripMs: 50 });
    links.push(link);
    return new StarterApp(browser, link.url);
  }

  before(async () => {
    Object.assign(user.env, { WRANGLER_SEND_METRICS: "false", CLOUDFLARE_CF_FETCH_ENABLED: "false", NO_COLOR: "1" });
    fs.cpSync(RELEASE, user.file("packages"), { recursive: true });
    await waitForExit(user.shell(INIT));
  });
  // Start the app in a separate hook, so that the install time does not count against this hook's timeout.
  before(async () => {
    server = user.shell(`${START.join("\n")} -- --port 0`);
    origin = await waitUntilServing(server);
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
    origin = await waitUntilServing(server);
    app = await appBehindLink();
  }

  /** Restarts under `wrangler dev` with a route, which makes wrangler rewrite the host of every request. */
  async function restartWithRoutes() {
    const routes = '"routes": [{ "pattern": "chat.example.org", "custom_domain": true }], "main"';
    user.write("routes.jsonc", user.read("wrangler.jsonc").replace('"main"', routes));
    await restart(`${WRANGLER_DEV} --config routes.jsonc`);
  }

  /**
   * Warms up the Worker. Vite loads it on the first request, which on a busy machine takes longer than the page's
   * request timeout.
   */
  const loadWorker = () => fetch(`${app.backend}/verify/`);

  /**
   * Stops the server and switches to a new app created from `template`. The new app reuses the installed packages, so
   * it must not depend on any others.
   */
  async function moveToApp(template) {
    await user.run(0, "init", template, "--template", template, "--from", RELEASE, "--no-install");
    const [next, installed] = [`${template}/`, ""].map((folder) => JSON.parse(user.read(`${folder}package.json`)));
    assert.partialDeepStrictEqual(installed, {
      dependencies: next.dependencies,
      devDependencies: next.devDependencies,
    });
    await pressCtrlC(server);
    fs.renameSync(user.file("node_modules"), user.file(`${template}/node_modules`));
    user.folder = user.file(template);
  }

  test("the first start prints no warning", () => {
    assert.doesNotMatch([...server.lines, server.stderr].join("\n"), /WARNING/);
  });

  test("Vite serves none of the app's secrets", () => assertServesNoSecret(user, origin, ...PRIVATE_FILES));

  test("usage is counted against Cloudflare's limits under Vite", async () => {
    await loadWorker();
    assert.ok((await limits.take()).events > 0);
  });

  test("the guide mentions only commands and buttons that these tests cover", () => {
    const commands = Object.keys(BLOCKS).filter((name) => !name.includes("/"));
    assert.deepEqual(commands, ["start", "test", "backend"]);
    const used = ["Sign in", "Chat with the assistant", "Send", "Start chat", "Accept", "Export", "Save the file"];
    assert.deepEqual(GUIDE.match(/(?<=(?:[Pp]ress|and then) \*\*)[^*]+/g), used);
  });

  test("a single user gets a certified post and a reply from the assistant, without Rust installed", async () => {
    await waitForExit(user.shell("! command -v cargo && ! command -v rustc"));
    dana = await app.open(await app.newDevice(), HOME_PATH);
    await assertAccessibleInBothThemes(dana);
    await press(dana, "Sign in");
    await press(dana, "Chat with the assistant");
    await send(dana, "Is anybody there?");
    await waitForCertified(dana, "Is anybody there?");
    await waitForCertified(dana, "your 3 words");
    assert.doesNotMatch(await dana.locator("body").innerText(), /agent:|user:/);
  });

  test("double-clicking Yes on the assistant's confirmation card sends only one answer", async () => {
    await send(dana, "order a pizza");
    await lineOf(dana, "Order a pizza Shall I go ahead?").waitFor();
    await dana.locator(".proposal button:enabled").first().waitFor();
    await assertAccessibleInBothThemes(dana);
    await dana.getByRole("button", { name: "Yes", exact: true }).dblclick();
    await waitForCertified(dana, "Done: Order a pizza");
    await waitForCertified(dana, "Answered: Yes");
    assert.equal(await dana.locator(".conclave-post[data-mine]", { hasText: "Yes" }).count(), 1);
    assert.equal(await dana.locator(".conclave-post[data-mine]").last().locator("[data-mark]").count(), 0);
  });

  test("a desktop user and a phone user can chat, and an unknown email address shows an explanation", async () => {
    ann = await app.signIn(await app.newDevice(PHONE), ANN);
    const writeTo = (email) =>
      ann
        .getByLabel("People to chat with")
        .fill(email)
        .then(() => press(ann, "Start chat"));
    await writeTo("nobody@example.org");
    await ann.getByRole("alert").getByText("Ask them to open this app").waitFor();
    await writeTo(" ANN@example.org ");
    await ann.getByRole("alert").getByText("That is your own address").waitFor();
    await writeTo(USER.toUpperCase());
    await send(ann, "Lunch is on me");
    await lineOf(dana, ANN).click();
    await press(dana, "Accept");
    await waitForCertified(dana, "Lunch is on me");
    await send(dana, "I will remember that");
    for (const page of [ann, dana]) {
      await waitForCertified(page, "I will remember that");
      await assertAccessibleInBothThemes(page);
    }
    await press(ann, "← Conversations");
    await lineOf(ann, USER).click();
    await ann.reload();
    await waitForCertified(ann, "Lunch is on me");
    await app.isReady(ann);
  });

  test("an export verifies in a third party's browser, and `conclave verify` rejects an edited copy", async () => {
    const file = user.file("history.jsonl");
    await exportTo(dana, file);
    const [own] = await Promise.all([dana.context().waitForEvent("page"), press(dana, "Check it")]);
    await own.getByText("Lunch is on me").first().waitFor();
    assert.equal(new URL(own.url()).pathname, VERIFY_PATH);
    await own.close();
    const report = await app.check(await app.newDevice(), [file]);
    assert.equal(await report.getByTestId("verdict").getAttribute("data-verdict"), "verified");
    fs.writeFileSync(file, user.read("history.jsonl").replaceAll("is on me", "is on us"));
    await user.run(1, "verify", file);
  });

  test("Sign out seals the history and clears the Check it tab, unless told to keep it readable", async () => {
    await using device = await app.newDevice();
    let page = await app.signIn(device, "lee@example.org");
    const field = () => page.getByRole("textbox", { name: "Message" });
    await press(page, "Chat with the assistant");
    await send(page, "My secret plan");
    await waitForCertified(page, "your 3 words");
    await field().fill("A secret draft");
    await exportTo(page, user.file("lee.jsonl"));
    const [report] = await Promise.all([device.waitForEvent("page"), press(page, "Check it")]);
    await report.getByText("My secret plan").first().waitFor();

    await press(page, "Sign out");
    await page.getByRole("button", { name: "Sign in" }).waitFor();
    await report.getByText("its user has signed out").waitFor();
    assert.doesNotMatch(await report.evaluate(() => document.querySelector("main").textContent), /secret plan|lee@/);
    await until("the sealed store", async () => (await findInOrigin(page, ["secret", "lee@"])).length === 0);

    await page.close();
    page = await app.signIn(device, "lee@example.org");
    await page.locator(".conclave-summary").click();
    await waitForCertified(page, "My secret plan");
    await until("the draft", async () => (await field().inputValue()) === "A secret draft");
    await page.getByLabel("Keep readable on this device").check();
    await Promise.all([page.waitForResponse("**/api/logout"), press(page, "Sign out")]);
    await page.getByRole("button", { name: "Sign in" }).waitFor();
    assert.notDeepEqual(await findInOrigin(page, ["My secret plan"]), []);
  });

  test("a non-member who opens a conversation's link sees a warning and cannot post", async () => {
    await using device = await app.newDevice();
    const cem = await app.signIn(device, " Cem.O’Çelik+chat@example.org ");
    await cem.getByText("cem.o'çelik+chat@example.org").waitFor();
    await press(cem, "Chat with the assistant");
    await cem.getByRole("textbox", { name: "Message" }).waitFor();
    await cem.evaluate((hash) => (location.hash = hash), new URL(ann.url()).hash);
    await cem.getByText("The link may be meant for someone else").waitFor();
    await cem.getByRole("textbox", { name: "Message" }).waitFor({ state: "hidden" });
  });

  test("starting a conversation closes the open one before the server responds", async () => {
    const field = dana.getByRole("textbox", { name: "Message" });
    await field.waitFor();
    const held = Promise.withResolvers();
    await dana.route("**/api/assistant", held.resolve, { times: 1 });
    await press(dana, "Chat with the assistant");
    const request = await held.promise;
    await field.waitFor({ state: "hidden" });
    await request.continue();
    await field.waitFor();
    await lineOf(dana, ANN).click();
    await waitForCertified(dana, "Lunch is on me");
  });

  test("a user can block and then unblock someone they have accepted", async () => {
    await press(dana, "Block");
    await lineOf(dana, ANN).waitFor({ state: "hidden" });
    await press(dana, "Chat with the assistant");
    await dana.getByText("Blocked", { exact: true }).click();
    await assertAccessibleInBothThemes(dana);
    await press(dana, ANN);
    await waitForCertified(dana, "Lunch is on me");
    await press(dana, "Unblock");
    await lineOf(dana, ANN).waitFor();
  });

  test("a second device explains its empty history, shares the safety number, and can retire the first", async () => {
    const why = "Its conversations are not here";
    assert.equal(await dana.getByText(why).count(), 0);
    const phone = await app.signIn(await app.newDevice(PHONE));
    await phone.getByText(why).waitFor();
    await assertAccessibleInBothThemes(phone);
    assert.equal(await phone.locator(".conclave-summary").count(), 0);
    await press(phone, "Chat with the assistant");
    await send(phone, "From my new phone");
    await waitForCertified(phone, "your 4 words");
    assert.equal(await phone.getByText("Is anybody there?").count(), 0);
    await press(phone, "← Conversations");
    await dana.reload();
    await dana.getByText(await phone.getByText(/Safety number: \d/).innerText()).waitFor();
    assert.deepEqual(app.errors, []);

    phone.once("dialog", (dialog) => dialog.accept());
    await press(phone, "Retire");
    await phone.getByText("Retired", { exact: true }).waitFor();
    await dana.reload();
    await dana.getByRole("button", { name: "Delete its history and start again" }).waitFor();
    await ann.reload();
    await ann.getByText(`because ${USER} can no longer use`).waitFor();
    await press(ann, "← Conversations");
    await lineOf(ann, USER).getByText("Ended").waitFor();
  });

  test("a user who has cleared the site's data can sign in again and post as a new device", async () => {
    const device = ann.context();
    await ann.goto("about:blank");
    const session = await device.newCDPSession(ann);
    await session.send("Storage.clearDataForOrigin", { origin: app.origin, storageTypes: "all" });
    ann = await app.signIn(device, ANN);
    await ann.getByText("Its conversations are not here").waitFor();
    await press(ann, "Chat with the assistant");
    await send(ann, "Hello again");
    await waitForCertified(ann, "your 2 words");
  });

  test("under `wrangler dev`, a user with no open tab gets a push notification that links to the post", async (t) => {
    await restart(`${WRANGLER_DEV} --var CONCLAVE_PUSH_LOCAL_ORIGINS:${pushService.origin}`);
    const device = await NotifiedDevice.launch(user.file("../profile"), app.origin, pushService);
    t.after(() => device.context.close());
    const away = await app.signIn(device.context, "away@example.org");
    ann = await app.signIn(await app.newDevice(), ANN);
    await press(away, "Notify me on this device");
    await away.getByRole("button", { name: "Stop notifying me" }).waitFor();
    await away.getByLabel("People to chat with").fill(ANN);
    await device.subscribeBy(away, async () => {
      await press(away, "Start chat");
      await send(away, "Tell me when you are back");
    });
    await waitForCertified(away, "Tell me when");
    await device.goAway(away);

    await lineOf(ann, "away@example.org").click();
    await send(ann, "I am back");
    const { link } = await device.pushUntil("the post", (shown) =>
      shown.find(({ text }) => text === `${ANN}: I am back`),
    );
    const back = await app.open(device.context, link);
    await waitForCertified(back, "I am back");
    await press(back, "Stop notifying me");
    await back.getByRole("button", { name: "Notify me on this device" }).waitFor();
  });

  test("`conclave operate` uses the token that init generated, and does not send it to other hosts", async () => {
    assert.match(await user.run(0, "operate", "status", "--url", `${origin}/conclave`), /^Agent +works$/m);
    const devices = await user.run(0, "operate", "devices", "user:nobody", "--url", `${origin}/conclave`);
    assert.match(devices, /^user:nobody has no devices/);
    assert.match(await user.run(1, "operate", "status", "--url", "https://example.org"), /no token for https:/);
  });

  const startAssistant = async (headers) => (await request(app.origin, "/api/assistant", { headers })).status;

  test("usage is counted against Cloudflare's limits under wrangler", async () => {
    await limits.take();
    await send(ann, "One more post");
    await until("a written row", async () => (await limits.take()).rowsWritten > 0);
  });

  test("the built app blocks injected scripts, and cross-site or anonymous requests for the assistant", async () => {
    await assert.rejects(ann.addScriptTag({ content: "window.injected = true" }), /Content Security Policy/);
    assert.equal(await startAssistant({ ...COOKIE, origin: "https://elsewhere.example" }), 403);
    assert.equal(await startAssistant({}), 401);
  });

  test("a page that fails to start shows why, and starts on a retry", async () => {
    await using device = await app.newDevice();
    const page = await device.newPage();
    const webPage = { contentType: "text/html", body: "<h1>Hello</h1>" };
    for (const [url, respond, reason] of [
      ["**/api/me", (route) => route.fulfill({ ...webPage, status: 502 }), "HTTP 502"],
      ["**/api/me", (route) => route.fulfill(webPage), "did not return the login"],
      ["**/api/me", (route) => route.abort(), "could not start"],
      ["**/assets/index-*.js", (route) => route.abort(), "script failed to load"],
      // React throws when it renders an object.
      ["**/api/me", (route) => route.fulfill({ json: { user: {} } }), "could not start"],
    ]) {
      await page.route(url, respond, { times: 1 });
      await page.goto("/");
      await page.getByRole("alert").getByText(reason).waitFor();
      await page.getByRole("link", { name: "Try again" }).click();
      await page.getByRole("button", { name: "Sign in" }).waitFor();
    }

    await page.route("**/api/me", (route) => route.fulfill({ json: { user: USER } }));
    await page.reload();
    await page.getByRole("alert").getByText("not logged in to the app").waitFor();
  });

  test("an unrelated error while the app renders nothing does not leave a failure above the page", async () => {
    await using device = await app.newDevice();
    const page = await app.open(device);
    await page.getByRole("button", { name: "Sign in" }).waitFor();
    // Empty the root for a moment, like an app that is waiting for its session.
    await page.locator("#root > *").evaluate((form) => {
      const root = form.parentElement;
      form.remove();
      dispatchEvent(new ErrorEvent("error", { message: "An analytics script failed." }));
      root.append(form);
    });
    assert.equal(await page.getByText("could not start").isVisible(), false);
  });

  test("the stand-in login rejects requests for a public hostname, even when it is enabled", async () => {
    assert.equal(await startAssistant({ ...COOKIE, host: "my-app.example" }), 401);
    assert.equal(await startAssistant(COOKIE), 200);
    const login = { headers: { host: "my-app.example" }, body: `email=${USER}` };
    assert.equal((await request(app.origin, "/api/login", login)).status, 403);
  });

  test("with `routes`, the chat's page names the option that `wrangler dev` needs", async () => {
    await restartWithRoutes();
    const page = await app.open(await app.newDevice());
    await page.getByRole("alert").getByText(ROUTES_OPTION).waitFor();
    for (const context of browser.contexts()) await context.close();
    await pressCtrlC(server);
  });

  test("the app's own test passes", async () => {
    assert.match(await waitForExit(user.shell(BLOCKS.test)), /pass 1$/m);
  });

  // Cloudflare starts a Worker before accepting its upload, and a deploy does not include `.dev.vars`.
  test("`wrangler deploy --dry-run` succeeds, but its Worker refuses to start with the stand-in login", async () => {
    const output = await waitForExit(user.shell("npx wrangler deploy --dry-run --outdir upload"));
    assert.match(output, /env\.Assistant/);
    assert.doesNotMatch(output, /STAND_IN_LOGIN/);
    const { build, assets, ...settings } = JSON.parse(user.read("wrangler.jsonc").replace(/^ *\/\/.*$/gm, ""));
    user.write("upload/wrangler.json", JSON.stringify({ ...settings, main: "index.js", no_bundle: true }));
    const start = `import("conclave/testing").then(({ startApp }) => startApp({ config: "upload/wrangler.json" })).then((app) => app.stop())`;
    assert.match(await waitForExit(user.spawn(["node", "-e", start]), 1), /To deploy, replace worker\/login\.ts/);
  });

  test("the guide's command for a standalone backend serves the demo and enables native gRPC", async () => {
    server = user.shell(BLOCKS.backend);
    assert.ok((await fetch(`${await waitUntilReady(server)}/demo/`)).ok);
    assert.match(server.stderr, /Native gRPC +on the same port/);
  });

  test("the plain template lets two windows chat, and opening a crafted link does not register a name", async () => {
    await moveToApp("plain");
    await waitForExit(user.shell("npx wrangler deploy --dry-run"));
    await restart("npm run dev -- --port 0");
    assert.doesNotMatch(server.stderr, /WARNING/);
    await assertServesNoSecret(user, origin, ...PRIVATE_FILES);
    await loadWorker();

    const alice = await app.open(await app.newDevice(), "/?name=lured&to=bob");
    await alice.getByRole("button", { name: /Start|Send/ }).waitFor();
    assert.deepEqual(await alice.evaluate(() => indexedDB.databases()), []);
    await assert.rejects(alice.addScriptTag({ content: "window.injected = true" }), /Content Security Policy/);
    for (const [name, advice] of [
      ["O'Brien", "is not a valid name. Use 3 to 32"],
      ["Bob", "Enter two different names"],
    ]) {
      await alice.getByLabel("Your name").fill(name);
      await press(alice, "Start");
      await alice.getByRole("alert").getByText(advice).waitFor();
    }
    await alice.getByLabel("Your name").fill("Alice ");
    await alice.getByLabel("Talk to").fill(" Bob");
    await press(alice, "Start");
    const [bob] = await Promise.all([
      alice.context().waitForEvent("page"),
      alice.getByText("Open bob's window").click(),
    ]);
    for (const page of [alice, bob]) await page.getByLabel("Message").waitFor();
    await alice.getByLabel("Message").fill("hello, Bob");
    // Use the keyboard, because the button moves when the page detects Bob's registration and a click could miss it.
    await alice.getByRole("button", { name: "Send", disabled: false }).press("Enter");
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

  test("with `routes`, the plain template names the missing option, and it reports a missing script", async () => {
    await restartWithRoutes();
    const page = await app.open(await app.newDevice());
    await press(page, "Start");
    await page.getByRole("alert").getByText(ROUTES_OPTION).waitFor();
    await page.route("**/assets/index-*.js", (route) => route.abort());
    await page.reload();
    await page.getByRole("alert").getByText("script failed to load").waitFor();
  });

  // API-285
  test("under `wrangler dev`, the plain template exposes only RPCs and files at the root path", async () => {
    const key = "k".repeat(32);
    const variables = {
      AUTH_ENABLED: "true",
      AUTH_API_KEY_app: key,
      OPERATOR_TOKEN: "o".repeat(32),
      RATE_UPLOAD: "2/86400",
    };
    const flags = Object.entries(variables).map(([name, value]) => `--var CONCLAVE_${name}:${value}`);
    await restart(`${WRANGLER_DEV} ${flags.join(" ")}`);
    const withKey = { headers: { authorization: `Bearer ${key}` } };

    // wrangler does not translate native gRPC, so our gateway stands in for Cloudflare's edge.
    const program = user.file(`node_modules/${GATEWAY_PACKAGE}/${GATEWAY_PROGRAM}`);
    const baseUrl = await waitUntilReady(user.spawn([program, "--listen", "127.0.0.1:0", "--upstream", origin]));
    const native = createClient(ConfigurationService, createGrpcTransport({ baseUrl }));
    const { identifier } = await native.getConfiguration({});
    assert.ok(user.read("wrangler.jsonc").includes(`"CONCLAVE_IDENTIFIER": "${identifier}"`));

    for (const url of [origin, `${origin}/conclave`]) {
      const { health, router, operator, attachment } = connect(url);
      await health.check({});
      await router.getInstance({}, withKey);
      assert.equal((await expectFailure(() => router.getInstance({}))).code, Code.Unauthenticated, url);
      assert.equal((await expectFailure(() => operator.getStatus({}, withKey))).code, Code.PermissionDenied, url);

      // The backend returns a file URL under the root path, regardless of which path the RPC used.
      const body = Buffer.from(url);
      const file = { contentDigest: createHash("sha256").update(body).digest(), contentLength: BigInt(body.length) };
      const upload = await attachment.createUpload(file, withKey);
      const headers = upload.headers.map(({ name, value }) => [name, value]);
      assert.equal((await fetch(upload.url, { method: upload.method, body })).status, 403, "without the ticket");
      assert.ok((await fetch(upload.url, { method: upload.method, headers, body })).ok);
      assert.equal(await (await fetch(upload.url)).text(), url);
    }

    const third = await expectFailure(() => connect(origin).attachment.createUpload({}, withKey));
    assert.equal(third.code, Code.ResourceExhausted, "both paths count against one rate limit");

    const page = await (await fetch(origin)).text();
    for (const path of ["/metrics", "/operator/status", "/verify/"])
      assert.equal(await (await fetch(origin + path)).text(), page, path);
  });
});
