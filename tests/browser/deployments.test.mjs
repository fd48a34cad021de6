// Tests that a store is bound to one deployment, whichever URL is used to reach it. Opening the store against another
// deployment fails with an error that says what to do.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { Deployment } from "../support/deployment.mjs";
import { programOpener } from "../support/programs.mjs";
import { recordedStore, storesInPage } from "../support/stores.mjs";
import { inBrowser } from "../support/suite.mjs";
import { tabHelpers } from "../support/tabs.mjs";
import { until } from "../support/until.mjs";

const UNTRUSTED = "ConclaveError registry-untrusted";
const CALLS = /Service\//;

describe("the binding between a store and its deployment", () => {
  const suite = inBrowser();
  const { tab, open, tabs, send, history } = tabHelpers(suite);
  const program = programOpener(suite);

  const close = (page) => page.evaluate(() => window.endpoint.close());
  const statically = (page, method, name) =>
    page.evaluate(
      async ([called, agent]) => {
        const { Endpoint } = await import("/client/index.js");
        return Endpoint[called]({ url: location.origin, name: agent }).catch((error) => error.message);
      },
      [method, name],
    );

  /** Replaces the deployment with an empty one at the same URL. */
  async function replace(variables) {
    const { port } = new URL(suite.deployment.url);
    await suite.deployment.stop();
    suite.deployment = await Deployment.start({ port, variables });
  }

  test("another URL of the same deployment opens the same agent, with or without the first tab open", async () => {
    const [first] = await tabs(1, "moved");
    await program("stayed");
    await send(first, "agent:stayed", "1");
    const url = suite.deployment.url.replace("127.0.0.1", "localhost");
    const second = await tab(first.context());
    assert.equal(await open(second, "moved", { url }), undefined);
    await send(second, "agent:stayed", "2");
    await close(second);
    await close(first);
    assert.equal(await open(second, "moved", { url }), undefined);
    await send(second, "agent:stayed", "3");
    assert.deepEqual(await history(second, "agent:stayed"), ["1", "2", "3"]);
  });

  test("open() succeeds offline for a known URL but fails with `network-unavailable` for a new one", async () => {
    const [page] = await tabs(1, "offline");
    for (const network of [(route) => route.abort(), () => undefined]) {
      await close(page);
      await page.route(CALLS, network);
      assert.equal(await open(page, "offline"), undefined);
      await page.unrouteAll();
    }
    assert.equal(await open(page, "offline", { url: "http://127.0.0.1:1" }), "ConclaveError network-unavailable");
  });

  test("deleteStore() deletes nothing while the deployment at the URL cannot be identified", async () => {
    const [page] = await tabs(1, "kept");
    await close(page);
    await page.route(CALLS, (route) => route.abort());
    assert.match(await statically(page, "deleteStore", "kept"), /is not responding/);
    assert.equal(await statically(page, "inspect", "kept"), "reopen");
  });

  test("inspect() does not create a database for a store that does not exist", async () => {
    const page = await tab(await suite.browser.newContext());
    assert.equal(await statically(page, "inspect", "nobody"), "create");
    assert.deepEqual(await page.evaluate(() => indexedDB.databases()), []);
  });

  // CONV-G01
  test("a default store that is too old fails with `pre-reset` until it is deleted", async () => {
    const page = await tab(await suite.browser.newContext());
    const older = recordedStore();
    // A store without a readable list of addresses can be deleted without `confirmAddress`.
    older.stores.local = older.stores.local.filter(([[key]]) => key !== "addresses");
    older.stores.schema_meta = [
      [[1], JSON.stringify({ singleton: 1, version: 8, baseline: 8, store_id: "an id", migrated_from: null })],
    ];
    await page.evaluate(storesInPage);
    await page.evaluate((content) => window.stores.load(`conclave ${location.origin} veteran`, content), older);
    assert.equal(await statically(page, "inspect", "veteran"), "pre-reset");
    assert.equal(await open(page, "veteran"), "ConclaveError pre-reset");
    assert.equal(await statically(page, "deleteStore", "veteran"), undefined);
    assert.equal(await open(page, "veteran"), undefined);
    const store = `conclave ${suite.deployment.url} veteran`;
    assert.deepEqual(await page.evaluate(() => window.stores.names()), ["conclave addresses", store, `${store} key`]);
  });

  test("a store named after the deployment's identifier or URL is found without a cached identifier", async () => {
    for (const [name, deployment] of [
      ["by-identifier", "conclave-local"],
      ["by-address", suite.deployment.url],
    ]) {
      const [page] = await tabs(1, name, { storageName: `conclave ${deployment} ${name}` });
      // If the existing store were not found, opening would create a second one and fail with `name-taken`.
      for (const url of [suite.deployment.url, suite.deployment.url.replace("127.0.0.1", "localhost")]) {
        await close(page);
        assert.equal(await open(page, name, { url }), undefined);
      }
    }
  });

  test("a different deployment with the same identifier is rejected, and the agent keeps working", async (t) => {
    const twin = await Deployment.start({ shards: 1 });
    t.after(() => twin.stop());
    const [first] = await tabs(1, "twin");
    await program("witness");
    await send(first, "agent:witness", "1");
    const second = await tab(first.context());
    const { url } = twin;
    assert.equal(await open(second, "twin", { url }), UNTRUSTED, "beside the owner");
    await send(first, "agent:witness", "2");
    await close(first);
    assert.equal(await open(second, "twin", { url }), UNTRUSTED, "as the owner");
    assert.equal(await open(second, "twin", { url, storageName: "at the twin" }), undefined);
    assert.equal(await open(first, "twin"), undefined);
    await send(first, "agent:witness", "3");
    assert.deepEqual(await history(first, "agent:witness"), ["1", "2", "3"]);
  });

  test("after the deployment loses its data, calls and open() fail with `registry-untrusted` and advice", async () => {
    const pages = await tabs(2, "stale");
    const [page] = pages;
    await replace();
    for (const ended of pages) {
      await ended.evaluate(() => void window.endpoint.closed.then((failure) => (window.failure = failure)));
      await until("the endpoint to end", () => ended.evaluate(() => window.failure !== undefined));
      const errors = await ended.evaluate(() => {
        const { endpoint, failure } = window;
        const calls = [
          endpoint.send("agent:bob", "hi"),
          endpoint.history("agent:bob"),
          endpoint.conversations(),
          endpoint.messages().next(),
        ];
        return Promise.all(
          calls.map((call) =>
            call.then(String, (error) => [`${error.name} ${error.code}`, error.message === failure.message]),
          ),
        );
      });
      assert.deepEqual(errors, Array(4).fill([UNTRUSTED, true]));
    }
    await page.reload();
    assert.equal(await open(page, "stale", { worker: "dedicated" }), UNTRUSTED);
    assert.equal(await open(page, "stale"), UNTRUSTED);
    assert.match(await statically(page, "open", "stale"), /lost its data.*another `storageName`/);
    assert.equal(await statically(page, "deleteStore", "stale"), undefined);
    assert.equal(await open(page, "stale"), undefined);
  });

  test("a deployment with a different identifier at the same URL gets a separate store", async () => {
    const [page] = await tabs(1, "renamed");
    await close(page);
    await replace({ CONCLAVE_IDENTIFIER: "another.example" });
    assert.equal(await open(page, "renamed"), undefined);
    const names = await page.evaluate(async () => (await indexedDB.databases()).map(({ name }) => name).sort());
    const stores = ["conclave another.example renamed", `conclave ${suite.deployment.url} renamed`];
    assert.deepEqual(names, ["conclave addresses", ...stores.flatMap((store) => [store, `${store} key`])]);
  });
});
