// Tests what a React app's tabs show after a sign-out, and after a login ends without one. Chromium really hides and
// freezes the tabs. They share one profile, so each test has its own user. The app's session is a token in
// `localStorage`, and its `fetch` fails while `localStorage.offline` is set. There is no added latency, because the
// tests order their steps explicitly.

import assert from "node:assert/strict";
import { after, afterEach, before, test } from "node:test";
import { Endpoint } from "../../target/client-package/dist/node.js";
import { Deployment } from "../support/deployment.mjs";
import { startChromium } from "../support/engines/puppeteer.mjs";
import { eventually } from "../support/engines/suite.mjs";
import { findInOrigin } from "../support/origin_storage.mjs";
import { makeProject } from "../support/project.mjs";
import { serveReactApp } from "../support/react_app.mjs";
import { loginToken, PROGRAM_KEY, WITH_USERS } from "../support/users.mjs";

/** Returns the source of the app. It shows no sign-in form, so only the package can hide anything. */
const appOf = (url) => `
  import { Chat, ConclaveProvider, ConversationList, useConnection, useEndpoint } from "@conclave/client/react";
  import { createRoot } from "react-dom/client";
  const query = new URLSearchParams(location.search);
  const requireNetwork = () => {
    if (localStorage.offline) throw new TypeError("the network is down");
  };
  const props = {
    url: "${url}",
    user: query.get("user") ?? undefined,
    credential: () => localStorage.token ?? null,
    fetch: async (...request) => (requireNetwork(), fetch(...request)),
    logOut: query.has("no-logout") ? undefined : async () => (requireNetwork(), delete localStorage.token),
  };
  function Probe() {
    window.connection = useConnection();
    window.endpoint = useEndpoint() ?? window.endpoint;
  }
  createRoot(document.querySelector("main")).render(
    <ConclaveProvider {...props}><Probe /><ConversationList onSelect={() => {}} /><Chat address="agent:shop" /></ConclaveProvider>
  );`;

const project = makeProject();
const tabs = new Set();
let deployment, site, browser, shop;

before(async () => {
  deployment = await Deployment.start({ shards: 1, variables: { ...WITH_USERS, CONCLAVE_ALLOWED_ORIGINS: "*" } });
  const headers = { "cache-control": "max-age=3600" };
  site = await serveReactApp(project, { html: "<main></main>", jsx: appOf(deployment.url), headers });
  project.write("blank.html", "<!doctype html>");
  shop = await Endpoint.open({ url: deployment.url, name: "shop", credential: PROGRAM_KEY, store: ":memory:" });
  browser = await startChromium();
});
afterEach(async () => {
  for (const tab of tabs) await close(tab);
});
after(async () => {
  await Promise.allSettled([browser?.close(), shop?.close(), site?.stop()]);
  await deployment?.stop();
  project.remove();
});

async function newTab(page) {
  const tab = await browser.tab(`${site.url}/${page}`);
  tabs.add(tab);
  return tab;
}
const close = (tab) => tabs.delete(tab) && tab.close();

/** Sets items of `localStorage`, and deletes those that are `null`. */
const store = (tab, items) =>
  tab.evaluate((all) => {
    for (const [key, value] of Object.entries(all)) {
      if (value === null) localStorage.removeItem(key);
      else localStorage.setItem(key, value);
    }
  }, items);

/** Changes `localStorage` from a page in the foreground, and closes it so that the previous tab becomes visible. */
async function storeElsewhere(items) {
  const tab = await newTab("blank.html");
  await store(tab, items);
  await close(tab);
}

const textOf = (tab) => tab.evaluate(() => document.body.textContent + document.querySelector("textarea")?.value);
const shows = (tab, text) => eventually(`"${text}"`, async () => (await textOf(tab)).includes(text));
const send = (tab, text) =>
  tab.evaluate(
    (body) =>
      window.endpoint.send("agent:shop", body, { until: "stored" }).then(
        () => "stored",
        ({ code }) => code,
      ),
    text,
  );
const receivedFrom = async (address) => (await shop.history(address)).entries.map(({ content }) => content[0].text);

async function assertHidden(tab) {
  await eventually("the content to be hidden", async () => !/secret/.test(await textOf(tab)));
  await eventually("the signed-out state", () => tab.evaluate(() => window.connection?.isSignedOut));
  assert.doesNotMatch(await textOf(tab), /secret/);
  assert.deepEqual(await tab.evaluate(() => [window.connection.user, window.connection.address].map(Boolean)), [
    false,
    false,
  ]);
}

/** Signs `user` in, and opens a tab that shows the post "secret order". */
async function signIn(user, query = `user=user:${user}`) {
  await storeElsewhere({ token: await loginToken(user), offline: null });
  const tab = await newTab(`index.html?${query}`);
  const address = await eventually("the endpoint", () => tab.evaluate(() => window.connection?.address));
  await shop.accept(address);
  await tab.evaluate(() => window.endpoint.send("agent:shop", "secret order").then(() => undefined));
  await shows(tab, "secret order");
  const openTab = async () => {
    const other = await newTab(`index.html?${query}`);
    await shows(other, "secret order");
    await eventually("the endpoint", () => other.evaluate(() => window.connection.status === "online"));
    return other;
  };
  return { tab, address, openTab };
}

const signOut = (tab, options) => tab.evaluate((how) => window.connection.signOut(how), options);

test("signOut() sends the last post, and closes every tab, including a frozen one", async () => {
  const { tab: owner, address, openTab } = await signIn("ann");
  const frozen = await openTab();
  const leaving = await openTab();
  await frozen.setFrozen(true);
  await leaving.evaluate(() => {
    void window.endpoint.send("agent:shop", "goodbye").catch(() => undefined);
    return window.connection.signOut();
  });
  assert.equal(await leaving.evaluate(() => localStorage.token), undefined);
  await eventually("the last post", async () => {
    const waiting = shop.state.posts.map(({ content }) => content[0].text);
    return [...waiting, ...(await receivedFrom(address))].includes("goodbye");
  });
  assert.deepEqual(await findInOrigin(leaving, ["secret", "goodbye", "user:ann"]), []);
  await store(leaving, { offline: "yes" });
  await frozen.setFrozen(false);
  for (const tab of [owner, frozen, leaving]) {
    await assertHidden(tab);
    assert.equal(await tab.evaluate(async () => (await window.endpoint.closed).code), "unauthenticated");
  }
});

test("an offline sign-out survives a reload with the session still valid, and then ends that session", async () => {
  const { tab, openTab } = await signIn("ben");
  await tab.evaluate(() => {
    document.querySelector("textarea").focus();
    document.execCommand("insertText", false, "secret draft");
    document.activeElement.blur();
  });
  await eventually("the saved draft", async () => (await findInOrigin(tab, ["secret draft"])).length > 0);
  await store(tab, { offline: "yes" });
  await signOut(tab);
  assert.deepEqual(await findInOrigin(tab, ["secret", "user:ben"]), []);
  await tab.reload();
  await assertHidden(tab);
  assert.notEqual(await tab.evaluate(() => localStorage.token), undefined);
  await store(tab, { offline: null });
  await tab.reload();
  await eventually("the logout", () => tab.evaluate(() => localStorage.token === undefined));
  await assertHidden(tab);

  await store(tab, { token: await loginToken("ben") });
  await openTab();
  await shows(tab, "secret order");
  await shows(tab, "secret draft");
});

test("without `logOut`, no tab reopens while the app's own logout is on its way", async () => {
  const { tab, openTab } = await signIn("cat", "no-logout");
  const other = await openTab();
  await signOut(other);
  await assertHidden(tab);
  await tab.evaluate(() => (window.earlier = window.connection.error));
  await close(other);
  await eventually("an attempt to reopen", () => tab.evaluate(() => window.connection.error !== window.earlier));
  await assertHidden(tab);
});

test("signOut() works while the endpoint is opening", async () => {
  const { tab } = await signIn("dan");
  const opening = await newTab("index.html?user=user:dan");
  const status = await opening.evaluate(async () => {
    while (window.connection === undefined) await new Promise(requestAnimationFrame);
    const { status: before } = window.connection;
    await window.connection.signOut();
    return before;
  });
  assert.equal(status, "opening");
  await assertHidden(opening);
  await assertHidden(tab);
});

test("a tab that becomes visible after a logout hides everything until its user is back, and keeps the draft", async () => {
  const { tab, address } = await signIn("eve", "user=user:eve&no-logout");
  await tab.evaluate(() => {
    document.querySelector("textarea").focus();
    document.execCommand("insertText", false, "secret draft");
  });
  // An unsaved draft would make the browser ask before the reload.
  const readValues = async () => JSON.stringify([...(await window.endpoint.values.list(""))]);
  await eventually("the draft to be saved", async () => (await tab.evaluate(readValues)).includes("secret draft"));
  await storeElsewhere({ token: null });
  await assertHidden(tab);
  assert.equal(await send(tab, "by the next person"), "unauthenticated");

  // A token that cannot be checked is no evidence of a sign-in.
  await store(tab, { offline: "yes", token: await loginToken("eve") });
  await tab.reload();
  await assertHidden(tab);
  await storeElsewhere({ offline: null });
  await shows(tab, "secret order");
  await shows(tab, "secret draft");
  assert.deepEqual(await receivedFrom(address), ["secret order"]);
});

test("a post waits for the check of the login, and a page never opens the next user's device", async () => {
  const { tab, address } = await signIn("fay", "no-logout");
  await tab.evaluate(() => {
    const sendAtOnce = () => {
      if (!document.hidden) window.outcome = window.endpoint.send("agent:shop", "Yes").catch(({ code }) => code);
    };
    document.addEventListener("visibilitychange", sendAtOnce);
  });
  await storeElsewhere({ token: await loginToken("gus") });
  assert.equal(await eventually("the send", () => tab.evaluate(() => window.outcome)), "unauthenticated");
  await assertHidden(tab);
  await tab.evaluate(() => window.connection.retry());
  await assertHidden(tab);
  await store(tab, { token: await loginToken("fay") });
  await tab.reload();
  await eventually("the endpoint", () => tab.evaluate(() => window.connection?.status === "online"));
  await tab.evaluate(() => window.endpoint.send("agent:shop", "back").then(() => undefined));
  await eventually("the next post", async () => (await receivedFrom(address)).includes("back"));
  assert.deepEqual(await receivedFrom(address), ["secret order", "back"]);
});

test("a network failure hides nothing, and posts can still be written", async () => {
  const { tab } = await signIn("hal");
  await storeElsewhere({ offline: "yes" });
  assert.equal(await send(tab, "written offline"), "stored");
  // A reload would wait at the prompt about the unsent post.
  await close(tab);
  const reopened = await newTab("index.html?user=user:hal");
  await shows(reopened, "secret order");
  await shows(reopened, "written offline");
});

test("`deleteDevice` retires the device and deletes its store although another tab has it open", async () => {
  const { tab, address, openTab } = await signIn("ida");
  await signOut(await openTab(), { deleteDevice: true });
  await assertHidden(tab);
  await store(tab, { token: await loginToken("ida") });
  await tab.reload();
  assert.notEqual(await eventually("a device", () => tab.evaluate(() => window.connection?.address)), address);
});
