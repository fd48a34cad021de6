// Node has the Web Locks API too, so these tests need no browser.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { Endpoint } from "../../endpoint/endpoint.ts";
import { removeStore } from "../../endpoint/opening/store_maintenance.ts";
import { TabClient } from "../../tabs/tab_client.ts";
import { HOST, selectHost } from "../select_host.ts";
import { browser } from "./browser.ts";
import { OTHER_TABS_MS } from "./web_locks.ts";

/** Returns the options that select a store on a host that records its deletions in `steps`. */
function storeFor(steps) {
  const host = {
    ...browser,
    existing: async () => ({ close() {} }),
    remove: async () => undefined,
    vault: () => ({ destroy: async () => void steps.push("deleted") }),
  };
  const options = { [HOST]: host };
  return { host, options, store: selectHost(options)[1] };
}

test("a store that tabs have open is deleted only by evicting their agent, once its engine has stopped", async (t) => {
  const steps = [];
  const { host, options, store } = storeFor(steps);
  async function run() {
    const { promise: closed, resolve } = Promise.withResolvers();
    const close = () => setImmediate().then(() => resolve(void steps.push("stopped")));
    return { name: "ann", closed, close, waitForPendingCalls: async () => undefined };
  }
  const tabs = [1, 2, 3].map(() => TabClient.join({ host, store, agent: { name: "ann" }, isShared: true, run }));
  t.after(() => Promise.all(tabs.map((tab) => tab.close())));
  await Promise.all(tabs.map((tab) => tab.waitUntilOpen()));

  await assert.rejects(Endpoint.deleteStore(options), { code: "store-locked", retryable: true });
  assert.deepEqual(steps, []);
  await removeStore(host, store, "ann");
  for (const tab of tabs) assert.partialDeepStrictEqual({ ...(await tab.closed) }, { code: "closed", retryable: true });
  assert.deepEqual(steps.slice(-2), ["stopped", "deleted"]);
});

test("evicting fails with `store-locked` if a tab keeps the store, and no tab chooses a store meanwhile", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const steps = [];
  const { host, options, store } = storeFor(steps);
  const otherTab = browser.peers(store);
  const leave = await otherTab.acquireOwnership(t.signal);
  t.after(leave);
  const waitForRequests = async (count) => {
    while ((await navigator.locks.query()).pending.length < count) await setImmediate(undefined, { signal: t.signal });
  };

  const deleting = removeStore(host, store, "ann");
  await waitForRequests(1);
  globalThis.indexedDB = { databases: async () => void steps.push("listed") };
  t.after(() => delete globalThis.indexedDB);
  const choosing = browser.defaultStoreIfFirstUse("https://example.test", store);
  await Promise.race([waitForRequests(2), choosing]);
  assert.deepEqual(steps, []);
  t.mock.timers.tick(OTHER_TABS_MS);
  await assert.rejects(deleting, { code: "store-locked", retryable: true });
  await choosing;

  leave();
  await otherTab.waitForDeadTabDetection();
  await Endpoint.deleteStore(options);
  assert.deepEqual(steps, ["listed", "deleted"]);
});
