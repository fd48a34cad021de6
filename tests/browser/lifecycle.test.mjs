// Tests how tabs recover when Chromium actually freezes a page, as opposed to firing simulated lifecycle events.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { startChromium } from "../support/engines/puppeteer.mjs";
import { eventually, setUpEngineSuite } from "../support/engines/suite.mjs";

describe("in Chromium with a real page lifecycle", () => {
  const { newTab, open, post, texts, deployment } = setUpEngineSuite(startChromium);

  /**
   * Freezes the `owner` tab and waits until the `heir` tab owns the store. Timers set during the takeover do not fire
   * in either tab until it is complete.
   */
  async function takeOver(t, owner, heir) {
    await heir.evaluate(() => {
      const { setTimeout } = window;
      const isOwner = (async () => {
        for await (const event of window.endpoint.events()) if (event.role === "owner") return;
      })();
      window.setTimeout = (callback, ms) => setTimeout(() => isOwner.then(callback), ms);
      void isOwner.then(() => (window.ownedAt = Date.now()));
    });
    await owner.evaluate(() => addEventListener("freeze", () => (window.frozenAt = Date.now()), true));
    const start = Date.now();
    await owner.setFrozen(true);
    const ownedAt = await eventually("the other tab to take over", () => heir.evaluate(() => window.ownedAt));
    t.diagnostic(`the takeover took ${ownedAt - start} ms`);
  }

  async function resume(tab) {
    await tab.setFrozen(false);
    assert.ok(await tab.evaluate(() => window.frozenAt), "the page was frozen");
  }

  for (const [where, name, worker] of [
    ["the package's worker", "frozen-worker", undefined],
    ["a worker created by the app", "frozen-own", "own"],
  ]) {
    // CONV-G18
    test(`a tab takes over from a frozen tab whose agent runs in ${where}, and serves it on resume`, async (t) => {
      const owner = await newTab();
      const heir = await newTab();
      await open(owner, name, worker);
      await open(heir, name, false);
      await takeOver(t, owner, heir);
      await post(heir, "during the freeze");
      await resume(owner);
      await post(owner, "after it");
      assert.deepEqual(await texts(heir), ["during the freeze", "after it"]);
    });
  }

  // CONV-G18
  test("a page frozen mid-write does not block other tabs, and its post is certified exactly once", async (t) => {
    const owner = await newTab();
    const heir = await newTab();
    await open(owner, "frozen-page", false);
    await open(heir, "frozen-page", false);
    await post(owner, "before");
    await owner.evaluate(
      () =>
        new Promise((isWriting) => {
          const { transaction } = IDBDatabase.prototype;
          IDBDatabase.prototype.transaction = function (tables, mode, options) {
            const begun = transaction.call(this, tables, mode, options);
            if (mode !== "readwrite") return begun;
            IDBDatabase.prototype.transaction = transaction;
            // Keep issuing requests, because a transaction stays open while a request is pending.
            const stay = () => (begun.objectStore(tables[0]).get(0).onsuccess = () => (isWriting(), stay()));
            stay();
            return begun;
          };
          window.endpoint.send("agent:peer", "interrupted").catch(() => undefined);
        }),
    );
    await takeOver(t, owner, heir);
    await post(heir, "during the freeze");
    await resume(owner);
    await post(owner, "after it");
    assert.deepEqual(await texts(owner), ["before", "during the freeze", "interrupted", "after it"]);
  });

  /** Opens a tab that, as in WebKit, is told nothing when it is suspended or resumed. */
  async function tabWithoutFreezeEvents() {
    const tab = await newTab();
    await tab.evaluate(() => {
      addEventListener("freeze", (event) => (event.stopImmediatePropagation(), (window.frozenAt = Date.now())), true);
      addEventListener("resume", (event) => (event.stopImmediatePropagation(), window.onWake?.()), true);
    });
    return tab;
  }

  /** Speeds up the intervals that a tab starts from here on, and so its checks on the store owner. */
  const hurry = (tab) =>
    tab.evaluate(() => {
      const { setInterval } = window;
      window.setInterval = (callback, ms) => setInterval(callback, ms / 10);
    });

  const roleOf = (tab) => tab.evaluate(() => window.endpoint.state.role);

  for (const [where, name, worker] of [
    ["a worker", "silent-worker", undefined],
    ["the page", "silent-page", false],
  ]) {
    // CONV-G18
    test(`a new tab takes over from an agent in ${where} that is suspended without an event`, async () => {
      const owner = await tabWithoutFreezeEvents();
      await open(owner, name, worker);
      await post(owner, "before");
      await owner.evaluate(async () => {
        // A transaction that is open during the suspension would block the store.
        await window.endpoint.settled({ quietMs: 500 });
        // Runs first when the page resumes, before it can learn that it has lost the store.
        window.onWake = () => void window.endpoint.send("agent:peer", "on waking").catch(() => undefined);
      });
      const heir = await newTab();
      await owner.setFrozen(true);
      await hurry(heir);
      await open(heir, name, false);
      await post(heir, "meanwhile");
      await resume(owner);
      await post(owner, "after it");
      for (const tab of [owner, heir])
        assert.deepEqual(await texts(tab), ["before", "meanwhile", "on waking", "after it"]);
      assert.deepEqual([await roleOf(owner), await roleOf(heir)], ["attached", "owner"]);
    });
  }

  test("a new tab fails with `store-locked` if a silently suspended one is in the middle of a write", async () => {
    const owner = await tabWithoutFreezeEvents();
    await open(owner, "silent-writer");
    const heir = await newTab();
    await owner.evaluate(async () => {
      const { name } = (await indexedDB.databases()).find(({ name }) => name.endsWith(" silent-writer"));
      const { target } = await new Promise((resolve) => (indexedDB.open(name).onsuccess = resolve));
      const table = target.result.transaction("local", "readwrite").objectStore("local");
      const stay = (resolve) => (table.get(0).onsuccess = () => (resolve(), window.frozenAt || stay(resolve)));
      await new Promise(stay);
    });
    await owner.setFrozen(true);
    await hurry(heir);
    await heir.evaluate(() => {
      const { setTimeout } = window;
      // Shorten the search for an owner, which still lasts long enough for a takeover.
      window.setTimeout = (callback, ms, ...rest) => setTimeout(callback, ms === 10_000 ? 2_000 : ms, ...rest);
    });
    await assert.rejects(open(heir, "silent-writer", false), /store-locked/);
    await resume(owner);
    await post(owner, "after it");
  });

  test("a page frozen during open() does not block other tabs, and finishes opening when it resumes", async () => {
    const early = await newTab();
    const other = await newTab();
    await early.evaluate(async (url) => {
      const { Endpoint } = await import("/client/index.js");
      const { fetch } = window;
      const resumed = new Promise((resolve) => addEventListener("resume", resolve, true));
      // Wait for the `registering` phase, by which time the endpoint holds the store's lock.
      await new Promise((isRegistering) => {
        let gate;
        const onOpening = ({ phase }) => phase === "registering" && ((gate = resumed), isRegistering());
        const slow = async (...args) => (await gate, fetch(...args));
        void Endpoint.open({ url, name: "frozen-early", fetch: slow, onOpening }).then((it) => (window.endpoint = it));
      });
    }, deployment().url);
    await early.setFrozen(true);
    await open(other, "frozen-early");
    await early.setFrozen(false);
    await eventually("the opening to finish", () => early.evaluate(() => window.endpoint !== undefined));
    await post(early, "at last");
  });
});
