// The setup and tests shared by Firefox, WebKit and a Chromium instance that can freeze pages. The tests trigger real
// lifecycle events, because a synthetic `pagehide` or `freeze` event would leave the page running.

/** @import { Engine, Tab } from "./engine.js" */
/** @import * as client from "@conclave/client" */
import assert from "node:assert/strict";
import path from "node:path";
import { after, afterEach, before, test } from "node:test";
import { DELAYED_LINK, Deployment } from "../deployment.mjs";
import { makeProject, serve } from "../project.mjs";
import { DEFAULT_DEADLINE_MS, until } from "../until.mjs";
import { loginToken, PROGRAM_KEY, WITH_USERS } from "../users.mjs";
import { defineLongChatTests } from "./long_chat.mjs";

const DIST = "node_modules/@conclave/client/dist";

const PAGE = `<!doctype html><script type="importmap">{ "imports": { "/client/": "/${DIST}/" } }</script><body>`;

/**
 * Like `until`, but with a longer timeout, because three browsers start slowly on a busy machine.
 * @type {typeof until}
 */
export const eventually = (what, probe) => until(what, probe, 2 * DEFAULT_DEADLINE_MS, 50);

/**
 * Follows a link to `pathname`, as a user would.
 * @param {Tab} tab @param {string} pathname
 */
export function followLink(tab, pathname) {
  return leave(tab, pathname, (to) => {
    const link = document.body.appendChild(Object.assign(document.createElement("a"), { href: to }));
    setTimeout(() => link.click());
  });
}

/** @param {Tab} tab @param {string} pathname @param {(pathname: string) => void} how */
async function leave(tab, pathname, how) {
  // Ignore errors, because the page may navigate away before `evaluate` returns.
  await tab.evaluate(how, pathname).catch(() => undefined);
  await eventually(`the page ${pathname}`, () =>
    tab.evaluate((to) => location.pathname === to && document.readyState === "complete", pathname),
  );
}

/** @param {Tab} tab @param {string} pathname */
export const goBack = (tab, pathname) => leave(tab, pathname, () => void setTimeout(() => history.back()));

/**
 * Registers hooks that start a deployment, a browser and an in-process agent named `peer` before the calling suite
 * runs. Returns functions that define the shared tests, along with helpers for writing additional tests.
 * @param {() => Promise<Engine>} start
 */
export function setUpEngineSuite(start) {
  const project = makeProject({ "one.html": PAGE, "two.html": PAGE });
  /** @type {Engine} */ let engine;
  /** @type {Deployment} */ let deployment;
  /** @type {Awaited<ReturnType<typeof serve>>} */ let site;
  /** @type {client.Endpoint} */ let peer;
  /** @type {Set<Tab>} */ const tabs = new Set();

  before(async () => {
    deployment = await Deployment.start({ shards: 1, variables: { CONCLAVE_ALLOWED_ORIGINS: "*" } });
    // Allow caching, because each page and worker imports up to 90 scripts.
    site = await serve(project.path, { "cache-control": "max-age=3600" });
    /** @type {typeof client} */
    const { Endpoint } = await import(path.join(project.path, DIST, "node.js"));
    peer = await Endpoint.open({ url: deployment.url, name: "peer", store: path.join(project.path, "peer.db") });
    engine = await start();
  });
  afterEach(async () => {
    for (const tab of tabs) await close(tab);
  });
  after(async () => {
    await Promise.allSettled([engine?.close(), peer?.close(), site?.stop()]);
    await deployment?.stop();
    project.remove();
  });

  const newTab = async (url = `${site.url}/one.html`) => {
    const tab = await engine.tab(url);
    tabs.add(tab);
    return tab;
  };

  const close = (/** @type {Tab} */ tab) => tabs.delete(tab) && tab.close();

  /**
   * Opens an agent as `window.endpoint`, and returns "open" or a description of the error. Pass `"own"` as `worker` to
   * use a worker that the app starts itself.
   * @param {Tab} tab @param {string} name @param {false | "shared" | "own"} [worker]
   */
  const tryOpen = (tab, name, worker) =>
    tab.evaluate(
      async ({ worker, ...options }) => {
        const { Endpoint } = await import("/client/index.js");
        const startOwn = () => new Worker("/node_modules/@conclave/client/dist/worker.js", { type: "module" });
        const choice = worker === undefined ? {} : { worker: worker === "own" ? startOwn : worker };
        return Endpoint.open({ ...options, ...choice }).then(
          (endpoint) => ((window.endpoint = endpoint), "open"),
          (error) => `${error.name} ${error.code}: ${error.message}`,
        );
      },
      { url: deployment.url, name, worker },
    );

  /** @type {(...args: Parameters<typeof tryOpen>) => Promise<void>} */
  const open = async (...args) => assert.equal(await tryOpen(...args), "open");

  /**
   * Sends a post to the peer, and waits until it appears in the tab's history.
   * @param {Tab} tab @param {string} text
   */
  const post = async (tab, text) => {
    // Ignore the result: if a navigation breaks the connection, `send` stops waiting but the post is still sent.
    await tab.evaluate((body) => void window.endpoint.send("agent:peer", body).catch(() => undefined), text);
    await eventually(`"${text}" to be certified`, async () => (await texts(tab)).includes(text));
  };

  /**
   * Returns the texts in the conversation with the peer, or an empty array if the read fails or times out.
   * @param {Tab} tab
   */
  const texts = (tab) =>
    tab.evaluate(async () => {
      const reading = window.endpoint.history("agent:peer", { signal: AbortSignal.timeout(10_000) });
      const { entries } = await reading.then(undefined, () => ({ entries: [] }));
      return entries.map(({ content }) => /** @type {{ text: string }} */ (content[0]).text);
    });

  function testMainPaths() {
    test("an agent keeps working after a reload and a takeover by a second tab, and its export verifies", async () => {
      const first = await newTab();
      await open(first, "tourist");
      await post(first, "before the reload");
      await first.reload();
      await open(first, "tourist");
      const second = await newTab();
      await open(second, "tourist");
      await post(second, "through the first tab");
      peer.send("agent:tourist", "from the peer").catch(() => undefined);
      const received = await second.evaluate(async () => {
        const { value } = await window.endpoint.messages().next();
        await value?.acknowledge();
        return value?.message.content;
      });
      assert.deepEqual(received, [{ type: "text", text: "from the peer" }]);
      await close(first);
      await post(second, "after the takeover");

      const { isVerified, file } = await second.evaluate(async () => {
        const { checkExport } = await import("/client/verify.js");
        const exported = await window.endpoint.export("agent:peer");
        const report = await checkExport(exported, { key: await window.endpoint.registryKey() });
        return { isVerified: report.result?.signaturesValid, file: await exported.text() };
      });
      assert.equal(isVerified, true);
      /** @type {typeof import("/client/verify.js")} */
      const { verify } = await import(path.join(project.path, DIST, "verify.js"));
      const { signaturesValid, posts } = await verify(file, await peer.registryKey());
      assert.deepEqual([signaturesValid, posts.length], [true, 4]);
    });

    test("a logged-in user can reply to an agent that runs in Node", async (context) => {
      const variables = { ...WITH_USERS, CONCLAVE_ALLOWED_ORIGINS: "*" };
      const app = await Deployment.start({ shards: 1, variables, ...DELAYED_LINK });
      /** @type {client.Endpoint | undefined} */ let shop;
      context.after(async () => {
        await shop?.close();
        await app.stop();
      });
      /** @type {typeof client} */
      const { Endpoint } = await import(path.join(project.path, DIST, "node.js"));
      shop = await Endpoint.open({ url: app.url, name: "shop", credential: PROGRAM_KEY, store: ":memory:" });
      const tab = await newTab();
      await tab.evaluate(
        async ({ url, token }) => {
          const { Endpoint } = await import("/client/index.js");
          window.endpoint = await Endpoint.open({ url, credential: () => token });
        },
        { url: app.url, token: await loginToken("dana") },
      );
      /** @type {typeof import("@conclave/client/app")} */
      const { addressWith } = await import(path.join(project.path, DIST, "app.js"));
      await shop.send(await addressWith(shop, ["user:dana"]), "Is Friday all right?");
      await tab.evaluate(async () => {
        const { conversation } = await import("/client/app.js");
        await conversation(window.endpoint, "agent:shop").send("Yes");
      });
      const { value } = await shop.messages().next();
      assert.deepEqual(value?.message.content[0], { type: "text", text: "Yes" });
    });

    test("an agent created in a shared worker can be reopened after a reload", async () => {
      const tab = await newTab();
      await open(tab, "sharer", "shared");
      await tab.reload();
      await open(tab, "sharer", "shared");
      await post(tab, "hello");
    });
  }

  function testLinks() {
    for (const [where, name, worker] of /** @type {const} */ ([
      ["a worker", "linked-worker", undefined],
      ["the page", "linked-page", false],
    ])) {
      test(`an agent running in ${where} keeps working after following a link and navigating back`, async () => {
        const tab = await newTab();
        await open(tab, name, worker);
        await post(tab, "one");
        await followLink(tab, "/two.html");
        await open(tab, name, worker);
        await post(tab, "two");
        await goBack(tab, "/one.html");
        // The browser may or may not have restored the page from its back/forward cache.
        if (await tab.evaluate(() => window.endpoint === undefined)) await open(tab, name, worker);
        await post(tab, "three");
        assert.deepEqual(await texts(tab), ["one", "two", "three"]);
      });
    }
  }

  const testLongChat = () =>
    defineLongChatTests({
      openTab: (url) => engine.tab(url, { isShown: true }),
      url: () => deployment.url,
      peer: () => peer,
    });

  return { testMainPaths, testLinks, testLongChat, newTab, open, post, texts, deployment: () => deployment };
}
