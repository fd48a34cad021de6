// Tests the rows that a page shows before its store has been fully verified
// (docs/decisions/0085-verifying-stored-records.md).

import assert from "node:assert/strict";
import { before, describe, test } from "node:test";
import { holdCheck, releaseCheck } from "../support/hold_store_check.mjs";
import { POST_TEXT, writeLongHistory } from "../support/long_history.mjs";
import { storesInPage } from "../support/stores.mjs";
import { inBrowser } from "../support/suite.mjs";

const POSTS = 120;
const PAGE_ROWS = 50;

/**
 * Runs in the page. Opens the endpoint, and resolves once the conversation at `address` and the conversation list have
 * loaded. The endpoint, its views and some helper functions are exposed as `window.app`.
 */
async function openEarly({ address, hold, inWorker }) {
  const { Endpoint } = await import("/client/index.js");
  const { conversation, conversations } = await import("/client/app.js");
  const script = `import "${location.origin}/client/worker.js"; (${hold})();`;
  const start = () =>
    new Worker(URL.createObjectURL(new Blob([script], { type: "text/javascript" })), { type: "module" });
  const cancel = new AbortController();
  const readable = Promise.withResolvers();
  const opening = Endpoint.open({
    url: location.origin,
    name: "reader",
    storageName: "reader",
    worker: inWorker && start,
    signal: cancel.signal,
    onReadable: readable.resolve,
  });
  const outcome = opening.then(
    async (opened) => (opened === (await readable.promise) ? "the same endpoint" : "another endpoint"),
    (error) => error.code,
  );
  const endpoint = await readable.promise;
  const list = conversations(endpoint);
  const view = conversation(endpoint, address);
  const when = (live, holds) => new Promise((resolve) => live.subscribe((value) => holds(value) && resolve(value)));
  const shown = () => ({
    lines: list.get().conversations.length,
    rows: view.get().rows.length,
    newest: view.get().rows.at(-1)?.text,
    errors: [list.get().error?.code, view.get().error?.code],
  });
  Object.assign(window, { app: { endpoint, list, view, when, shown, outcome, cancel, conversation } });
  await Promise.all([list, view].map((live) => when(live, ({ isLoading }) => !isLoading)));
  return Promise.race([outcome, shown()]);
}

describe("rows shown before the store has been verified", () => {
  const suite = inBrowser();
  let context, address;
  const EARLY = { lines: 2, rows: PAGE_ROWS, newest: POST_TEXT, errors: [undefined, undefined] };

  async function newPage() {
    const page = await context.newPage();
    await page.goto(`${suite.deployment.url}/favicon.svg`);
    await page.evaluate(storesInPage);
    return Object.assign(page, { [Symbol.asyncDispose]: () => page.close() });
  }

  async function showEarly(page, inWorker = true) {
    if (!inWorker) await page.evaluate(holdCheck);
    assert.deepEqual(await page.evaluate(openEarly, { address, hold: String(holdCheck), inWorker }), EARLY);
  }

  const dump = (page) => page.evaluate(() => window.stores.dump("reader"));

  before(async () => {
    context = await suite.browser.newContext();
    await using page = await newPage();
    [address] = await writeLongHistory(page, "reader", POSTS, { conversations: 2 });
  });

  test("views load before open() resolves with the same endpoint, with or without a worker", async () => {
    for (const inWorker of [true, false]) {
      await using page = await newPage();
      await showEarly(page, inWorker);
      const older = await page.evaluate(() => window.app.view.loadOlder().then(() => window.app.shown().rows));
      assert.equal(older, 2 * PAGE_ROWS);
      await page.evaluate(releaseCheck);
      assert.equal(await page.evaluate(() => window.app.outcome), "the same endpoint");
      await page.evaluate(() => window.app.endpoint.close());
    }
  });

  test("a conversation that cannot be read early stays loading until the store has been verified", async () => {
    await using page = await newPage();
    await showEarly(page);
    const isLoading = await page.evaluate(async () => {
      const { endpoint, conversation, view, when } = window.app;
      const other = conversation(endpoint, "agent:nobody");
      window.loaded = when(other, ({ isLoading }) => !isLoading);
      await view.loadOlder();
      return other.get().isLoading;
    });
    assert.equal(isLoading, true);
    await page.evaluate(releaseCheck);
    assert.equal(await page.evaluate(async () => (await window.loaded).error), undefined);
    await page.evaluate(() => window.app.endpoint.close());
  });

  test("closing or aborting during store verification rejects open() and releases the store's locks", async () => {
    for (const [end, code] of [
      [() => window.app.endpoint.close(), "closed"],
      [() => window.app.cancel.abort({ code: "cancelled" }), "cancelled"],
    ]) {
      await using page = await newPage();
      await showEarly(page);
      await page.evaluate(end);
      assert.equal(await page.evaluate(() => window.app.outcome), code);
      assert.equal(await page.evaluate(() => window.app.endpoint.closed), undefined);
      assert.deepEqual(await page.evaluate(async () => (await navigator.locks.query()).held), []);
    }
  });

  // CONV-G11
  test("a corrupt store replaces the early rows with an error and does not store a pending post", async () => {
    for (const inWorker of [true, false]) {
      await using page = await newPage();
      await page.evaluate(() => window.stores.spoilVote("reader", 3));
      const damaged = await dump(page);
      await showEarly(page, inWorker);
      await page.evaluate(() => void (window.sent = window.app.view.send("on the damage").catch(({ code }) => code)));
      await page.evaluate(releaseCheck);
      const codes = await page.evaluate(async () => {
        const { list, view, when, outcome } = window.app;
        await window.app.endpoint.closed;
        await Promise.all([list, view].map((live) => when(live, ({ error }) => error)));
        return [await outcome, await window.sent];
      });
      assert.deepEqual(codes, ["corrupt", "corrupt"]);
      const rejected = { lines: 0, rows: 0, newest: undefined, errors: ["corrupt", "corrupt"] };
      assert.deepEqual(await page.evaluate(() => window.app.shown()), rejected);
      assert.deepEqual(await dump(page), damaged);
      await page.evaluate(() => window.stores.spoilVote("reader", 3));
    }
  });

  test("onReadable is not called with `verifyAll` or while another tab has the store open", async () => {
    const open = (options) =>
      import("/client/index.js").then(async ({ Endpoint }) => {
        let isEarly = false;
        const own = { url: location.origin, name: "reader", storageName: "reader" };
        window.endpoint = await Endpoint.open({ ...own, ...options, onReadable: () => (isEarly = true) });
        return isEarly;
      });
    await using first = await newPage();
    await using second = await newPage();
    assert.equal(await first.evaluate(open, { verifyAll: true }), false);
    assert.equal(await second.evaluate(open, {}), false);
    for (const page of [second, first]) await page.evaluate(() => window.endpoint.close());
  });

  test("a post sent during store verification is stored only after verification finishes", async () => {
    await using page = await newPage();
    const stored = await dump(page);
    await showEarly(page);
    await page.evaluate(() => {
      window.app.sent = window.app.view.send("as soon as I could");
      return window.app.view.loadOlder();
    });
    assert.deepEqual(await dump(page), stored);
    await page.evaluate(releaseCheck);
    const newest = await page.evaluate(async () => {
      const { view, when, sent } = window.app;
      const { hash } = await sent;
      return (await when(view, ({ rows }) => rows.at(-1).hash === hash)).rows.at(-1).text;
    });
    assert.equal(newest, "as soon as I could");
    await page.evaluate(() => window.app.endpoint.close());
  });
});
