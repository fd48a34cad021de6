// Runs the starter app with real login providers in Chromium, with added network latency and credentials that expire
// within seconds. The login code comes from examples/logins and is set up as docs/login.md describes. Each suite runs
// one app, and each of its tests depends on the previous one.

import assert from "node:assert/strict";
import fs from "node:fs";
import net from "node:net";
import path from "node:path";
import { after, before, describe, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { launch } from "../support/browser.mjs";
import { press, send, waitForCertified } from "../support/chat_page.mjs";
import { listen } from "../support/listen.mjs";
import { root, tool } from "../support/project.mjs";
import { Relay } from "../support/relay.mjs";
import { UserMachine, waitForExit, waitUntilReady, waitUntilServing } from "../support/release.mjs";
import { StarterApp } from "../support/starter_app.mjs";
import { DEFAULT_DEADLINE_MS, until } from "../support/until.mjs";

const EXAMPLES = path.join(root, "examples/logins");
const LIFETIME_SECONDS = 7;
const TRIP_MS = 50;
const INPUT_PAUSE_MS = 2_000;
const DANA = "dana@example.org";
const ERIN = "erin@example.org";

const source = (name) => fs.readFileSync(path.join(root, name), "utf8");

const PINNED = Object.keys(JSON.parse(source("tests/logins/package.json")).devDependencies);

/** The guide's code blocks, keyed by the label on their fence, as in `ts oidc/src/login.ts`. */
const blocks = Object.fromEntries(
  [...source("docs/login.md").matchAll(/^```\w+ (\S+)\n([^]*?)^```$/gm)].map(([, name, text]) => [name, text]),
);

/** Returns an origin with an unused port. An app and its issuer each need the other's origin before they start. */
async function freeOrigin() {
  const server = net.createServer();
  const origin = await listen(server);
  await new Promise((resolve) => server.close(resolve));
  return origin;
}

const signInForm = (page) => page.getByRole("button", { name: "Sign in", exact: true });

/** Sends `text`, which must have several words, to the assistant, and waits for the reply that confirms delivery. */
async function talk(page, text) {
  await press(page, "Chat with the assistant");
  await send(page, text);
  await waitForCertified(page, `your ${text.split(" ").length} words`);
}

let browser;
before(async () => (browser = await launch()));
after(() => browser?.close());

/**
 * The starter app on its own `UserMachine`. Its packages are symlinked, because installing them would take longer than
 * the tests.
 */
class Starter {
  user = new UserMachine();

  async create(example) {
    const { user } = this;
    await user.initStarter();
    for (const name of PINNED) {
      const link = user.file(`node_modules/${name}`);
      fs.mkdirSync(path.dirname(link), { recursive: true });
      fs.symlinkSync(path.join(root, "tests/logins/node_modules", name), link);
    }
    if (example) fs.cpSync(path.join(EXAMPLES, example), user.folder, { recursive: true });

    this.direct = await freeOrigin();
    this.relay = await Relay.start(this.direct);
    this.relay.tripMs = TRIP_MS;
    this.app = new StarterApp(browser, this.relay.url);
  }

  edit(name, from, to) {
    const edited = this.user.read(name).replace(from, to);
    assert.notEqual(edited, this.user.read(name), `${name} has no ${from}`);
    this.user.write(name, edited);
  }

  /** Merges a code block from the guide into `wrangler.jsonc`, replacing its example origins with the test's. */
  configure(block, issuer = "") {
    const added = JSON.parse(
      block.replaceAll("http://127.0.0.1:8787", this.relay.url).replaceAll("http://127.0.0.1:8790", issuer),
    );
    const settings = JSON.parse(this.user.read("wrangler.jsonc").replace(/^ *\/\/.*$/gm, ""));
    const vars = { ...settings.vars, ...added.vars };
    this.user.write("wrangler.jsonc", JSON.stringify({ ...settings, ...added, vars }));
  }

  async checkTypes() {
    // vite.config.ts needs Cloudflare's plugin, which only an installed starter has.
    this.user.write("src/tsconfig.json", JSON.stringify({ extends: "../tsconfig.json", include: ["."] }));
    for (const project of ["src", "worker"]) await waitForExit(this.user.spawn([tool("tsc"), "--project", project]));
  }

  async serve() {
    const flags = `--ip 127.0.0.1 --port ${new URL(this.direct).port} --inspector-port 0`;
    await waitUntilServing(this.user.shell(`node_modules/.bin/wrangler dev ${flags}`));
    this.device = await this.app.newDevice();
  }

  async stop() {
    await this.device?.close();
    this.relay?.stop();
    await this.user.stop();
  }
}

test("docs/login.md has an install command for each login package under test", () => {
  for (const name of PINNED.filter((name) => !name.startsWith("@sentry/")))
    assert.match(source("docs/login.md"), new RegExp(`npm install [\\w -]*${name}`));
});

describe("the starter app with a cookie that contains the user and, optionally, an expiry time", () => {
  const starter = new Starter();
  let page;
  /** Renews the login cookie for `email`, as a page's script would while the user is signed in. */
  const renew = (email) => setLogin(starter.device, `${email}~${Date.now() + LIFETIME_SECONDS * 1_000}`);
  const setLogin = (device, value) => device.addCookies([{ name: "stand-in-user", value, url: starter.app.origin }]);

  before(async () => {
    await starter.create();
    starter.edit(
      "worker/login.ts",
      /const email = (.*\.get\(COOKIE\).*);/,
      'const [name = "", expiry = Infinity] = ($1).split("~");\nconst email = Number(expiry) > Date.now() ? name : "";',
    );
    await starter.serve();
  });
  after(() => starter.stop());

  /** Runs `story` while the cookie of `email` is renewed every second. */
  async function signedInAs(email, story) {
    let renewal = renew(email);
    await renewal;
    const timer = setInterval(() => (renewal = renewal.then(() => renew(email))), 1_000);
    await story().finally(() => clearInterval(timer));
    await renewal;
  }

  test("a user can still post after the cookie that the page connected with has expired", () =>
    signedInAs(DANA, async () => {
      page = await starter.app.open(starter.device);
      await starter.app.isReady(page);
      const [{ name, value }] = await starter.device.cookies();
      const me = async () =>
        (await fetch(`${starter.direct}/api/me`, { headers: { cookie: `${name}=${value}` } })).json();
      await until("that cookie to expire", async () => (await me()) === null, DEFAULT_DEADLINE_MS, 500);
      await talk(page, "Dana is still here");
    }));

  test("a tab shows the sign-in form after another user signs in, although its cookie is unexpired", async () => {
    await signedInAs(DANA, async () => {
      await page.reload();
      await starter.app.isReady(page);
      await waitForCertified(page, "Dana is still here");
      await page.getByRole("textbox", { name: "Message" }).focus();
      // One user leaves and the next arrives, so the typing follows a pause, after which a tab checks its login.
      await sleep(INPUT_PAUSE_MS);
      // Wait for in-flight requests to finish, so that none of them detects the user switch before the typing.
      await starter.relay.idle();
    });
    const start = starter.relay.calls.length;
    await signedInAs(ERIN, async () => {
      await page.keyboard.insertText("Erin writes as Dana");
      await page.keyboard.press("Enter");
      await signInForm(page).waitFor();
    });
    assert.equal(starter.relay.calls.slice(start).includes("socket Publish"), false);
  });

  describe("two users who share a browser", () => {
    const FIRST = "fay@example.org";
    const SECOND = "gus@example.org";
    /** Matches the first user's name, posts, orders, draft and selected conversation. */
    const TRACES = /fay@|pizza|boat|unfinished|conversation=/;
    let device, one, two;

    const field = (tab) => tab.getByRole("textbox", { name: "Message" });
    const yes = (tab) => tab.getByRole("button", { name: "Yes", exact: true });
    const orders = (tab) => tab.locator(".orders li p");
    const contentOf = (tab) =>
      tab.evaluate(() => [
        location.href,
        document.body.innerText,
        ...[...document.querySelectorAll("input, textarea")].map(({ value }) => value),
      ]);
    const hasNoTraces = (tab) =>
      until("the first user's traces to disappear", async () => !TRACES.test(await contentOf(tab)));
    // A headless tab is always visible, so dispatch the events explicitly.
    const switchTo = (tab) =>
      tab.evaluate(() => {
        dispatchEvent(new Event("focus"));
        document.dispatchEvent(new Event("visibilitychange"));
      });
    const logOutOnServer = () => device.request.post("/api/logout", { maxRedirects: 0 });

    async function assertSignedOut(...tabs) {
      for (const tab of tabs) {
        await signInForm(tab).waitFor();
        await hasNoTraces(tab);
      }
    }

    async function signIn(tab, email) {
      await tab.getByLabel("Email", { exact: true }).fill(email);
      await press(tab, "Sign in");
      await starter.app.isReady(tab);
    }

    async function order(tab, text) {
      await press(tab, "Chat with the assistant");
      await send(tab, text);
      await yes(tab).click();
      await orders(tab).getByText(text).waitFor();
    }

    /** Opens the first user's conversation in both tabs, and asserts that it is exactly as the user left it. */
    async function assertUntouched() {
      await press(one, "Chat with the assistant");
      await until("the draft", async () => (await field(one).inputValue()) === "An unfinished thought");
      await two.goto(one.url());
      await two.reload();
      for (const tab of [one, two]) {
        await starter.app.isReady(tab);
        await yes(tab).click({ trial: true });
        await orders(tab).first().waitFor();
        assert.deepEqual(await orders(tab).allInnerTexts(), ["Order a pizza"]);
        assert.equal(await tab.locator(".conclave-post[data-mine]").count(), 3);
      }
    }

    before(async () => {
      device = await starter.app.newDevice();
      one = await starter.app.signIn(device, FIRST);
      await order(one, "Order a pizza");
      await send(one, "Order a boat");
      await yes(one).waitFor();
      await field(one).fill("An unfinished thought");
      two = await starter.app.open(device);
      await assertUntouched();
      // Give the Back button an earlier visit to the conversation.
      await one.evaluate(() => (location.hash = ""));
      await press(one, "Chat with the assistant");
      await yes(one).waitFor();
    });
    after(() => device?.close());

    test("the Sign out button shows the sign-in form in every tab", async () => {
      await press(one, "Sign out");
      await assertSignedOut(one, two);
      await until("the session to end", async () => (await device.cookies()).length === 0);
    });

    test("the Back button shows nothing of the user who signed out", async () => {
      for (let step = 0; step < 2; step++) {
        await one.goBack();
        await assertSignedOut(one);
      }
    });

    test("the other tab shows nothing of the first user after the second has signed in and ordered", async () => {
      await signIn(one, SECOND);
      await order(one, "Order a kite");
      await switchTo(two);
      await hasNoTraces(two);
    });

    test("the first user finds the draft and the unanswered question on returning", async () => {
      await press(one, "Sign out");
      await signIn(one, FIRST);
      await assertUntouched();
    });

    test("after a logout on the server alone, a tab shows the sign-in form as soon as it becomes visible", async () => {
      await logOutOnServer();
      await switchTo(two);
      await assertSignedOut(two, one);
      await signIn(one, FIRST);
      await assertUntouched();
    });

    for (const [action, act] of Object.entries({
      // The click reaches the button without the pointer or the focus, so the reply itself has to start the check.
      "pressing Yes": () =>
        one.evaluate(() => [...document.querySelectorAll("button")].find((b) => b.innerText === "Yes")?.click()),
      "pointing at Yes": (box) => one.mouse.move(box.x + 1, box.y + 1),
    })) {
      test(`after a logout on the server alone, ${action} ends the login and signs nothing, even without a pause`, async () => {
        await one.mouse.move(0, 0);
        const box = await yes(one).boundingBox();
        await one.keyboard.press("Shift");
        await starter.relay.idle();
        await logOutOnServer();
        await one.evaluate((totalMs) => {
          const { now } = Date;
          for (let passedMs = 0; passedMs <= totalMs; passedMs += 250) {
            Date.now = () => now() + passedMs;
            dispatchEvent(new Event("keydown"));
          }
        }, INPUT_PAUSE_MS);
        await act(box);
        await assertSignedOut(one, two);
        await one.reload();
        await signIn(one, FIRST);
        if (action === "pressing Yes") {
          // The reply was held in the outbox and then refused, so only its user can send or remove it.
          await press(one, "Chat with the assistant");
          const refused = one.locator(".conclave-post[data-status=failed]", { hasText: "Your login was not valid" });
          await refused.getByRole("button", { name: "Remove" }).click();
          await refused.waitFor({ state: "detached" });
        }
        await assertUntouched();
      });
    }

    // The backend ends a revoked session's streams within a minute: see agents/stream_revocation.test.mjs.
    test("when the backend ends a revoked session's streams, every tab shows the sign-in form", async () => {
      await setLogin(device, `${FIRST}~0`);
      starter.relay.closeConnections();
      await assertSignedOut(one, two);
      await signIn(one, FIRST);
      await assertUntouched();
    });

    test("a tab that has not noticed the next user's login does not show that user's orders", async () => {
      // Leave the first user's conversation in the tab's history, for the next test.
      await one.evaluate(() => (location.hash = ""));
      await device.route("**/conclave/**", (route) => route.abort());
      await setLogin(device, SECOND);
      const answer = two.waitForResponse(/api\/orders/);
      await switchTo(two);
      assert.equal((await answer).status(), 401);
      await device.unrouteAll();
      await switchTo(two);
      await hasNoTraces(two);
    });

    test("the Back button does not select the previous user's conversation", async () => {
      await one.reload();
      await starter.app.isReady(one);
      await one.goBack();
      await hasNoTraces(one);
    });
  });
});

describe("the starter with Better Auth", () => {
  const starter = new Starter();
  let page;

  before(async () => {
    await starter.create("better-auth");
    starter.configure(blocks["better-auth/wrangler.jsonc"]);
    starter.edit("worker/login.ts", /SESSION_SECONDS = .*;/, `SESSION_SECONDS = ${LIFETIME_SECONDS};`);
    starter.edit("src/main.tsx", /RENEW_SECONDS = .*;/, "RENEW_SECONDS = 1;");
    await waitForExit(starter.user.shell(blocks["better-auth/setup"].replace(/^npm install .*/, "")));
    await starter.serve();
  });
  after(() => starter.stop());

  async function enter(tab, email, button) {
    // After a sign-out, the form is cleared once Better Auth has noticed it too, which can take several requests.
    await until("the form to be submitted", async () => {
      await tab.getByLabel("Email").fill(email);
      await tab.getByLabel("Password").fill("a long password");
      return Promise.all([tab.waitForRequest(/\/email$/, { timeout: 10_000 }), press(tab, button)]);
    });
    await starter.app.isReady(tab);
  }

  test("the Better Auth example passes type checking", () => starter.checkTypes());

  test("a user can still post after the session's original expiry time", async () => {
    page = await starter.app.open(starter.device);
    await enter(page, DANA, "Create an account");
    const [{ expires }] = await starter.device.cookies();
    await until("the first expiry", () => Date.now() > expires * 1_000, DEFAULT_DEADLINE_MS, 500);
    await talk(page, "Dana is still here");
  });

  test("signing out in one tab signs out the other, and the next user does not see the old history", async () => {
    const second = await starter.app.open(starter.device);
    const noticed = second.waitForResponse(async (one) => /get-session/.test(one.url()) && !(await one.json()));
    await press(second, "Sign out");
    await Promise.all([page.getByLabel("Password").waitFor(), noticed]);
    await enter(second, ERIN, "Create an account");
    await talk(second, "Erin is new");
    assert.equal(await second.getByText("Dana is still here").count(), 0);
  });
});

describe("the starter with oidc-provider", () => {
  const starter = new Starter();
  let issuer, page;

  before(async () => {
    await starter.create("oidc");
    issuer = await freeOrigin();
    starter.configure(blocks["oidc/wrangler.jsonc"], issuer);
    starter.edit("wrangler.jsonc", '"vars":{', '"vars":{"CONCLAVE_AUTH_LEEWAY_SECONDS":"0",');
    starter.edit("issuer.mjs", /TOKEN_SECONDS = .*;/, `TOKEN_SECONDS = ${LIFETIME_SECONDS};`);
    starter.edit("worker/index.ts", ", { authenticate })", ")");
    starter.edit("vite.config.ts", "default-src 'self';", `default-src 'self'; connect-src 'self' ${issuer};`);
    starter.edit("src/NewConversation.tsx", /^/, 'import { accessToken } from "./login.ts";\n');
    starter.edit(
      "src/NewConversation.tsx",
      '"POST"',
      '$&, headers: { authorization: "Bearer " + (await accessToken()) }',
    );
    starter.user.write(".env", `VITE_ISSUER=${issuer}`);
    await waitUntilReady(starter.user.spawn([process.execPath, "issuer.mjs", issuer, starter.app.origin]));
    await starter.serve();
    // Block external requests, because the issuer's login form loads a font from the internet.
    await starter.device.route(/^https:/, (route) => route.abort());
  });
  after(() => starter.stop());

  async function signIn(tab, name) {
    await tab.locator("[name=login]").fill(name);
    await tab.locator("[name=password]").fill("any");
    await press(tab, "Sign-in");
    await press(tab, "Continue");
    await starter.app.isReady(tab);
  }

  /** Returns an `Authorization` header with the access token that the page has stored. */
  async function authorization() {
    const stored = await page.evaluate(() => Object.entries(localStorage).find(([key]) => key.startsWith("oidc.user")));
    return { authorization: `Bearer ${JSON.parse(stored[1]).access_token}` };
  }

  test("the OIDC example passes type checking", () => starter.checkTypes());

  test("a user can reconnect and post after the first token expires, with a JWKS that omits `alg`", async () => {
    const { keys } = await (await fetch(`${issuer}/jwks`)).json();
    assert.deepEqual([keys[0].kty, keys[0].alg], ["RSA", undefined]);
    page = await starter.app.open(starter.device);
    await signIn(page, "dana");
    const first = await authorization();
    const call = { method: "POST", headers: first };
    const statusOfFirst = async () =>
      (await fetch(`${starter.direct}/conclave/conclave.router.v1.RouterService/GetInstance`, call)).status;
    await until("the first token to expire", async () => (await statusOfFirst()) === 401, DEFAULT_DEADLINE_MS, 500);
    const expired = await authorization();
    starter.relay.closeConnections();
    await until("a new token", async () => (await authorization()).authorization !== expired.authorization);
    await talk(page, "Dana is still here");
  });

  test("signing out in one tab signs out the other, which stays signed out when another user signs in", async () => {
    const second = await starter.app.open(starter.device);
    await press(second, "Sign out");
    await signInForm(page).waitFor();
    await press(second, "Sign in");
    await signIn(second, "erin");
    // A headless tab is always visible, so dispatch the event explicitly.
    await page.evaluate(() => document.dispatchEvent(new Event("visibilitychange")));
    await talk(second, "Erin is new");
    await signInForm(page).waitFor();
  });
});
