// Node has the Web Locks API too, so these tests need no browser.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Endpoint } from "../../endpoint/endpoint.ts";
import { HOST, selectHost } from "../select_host.ts";
import { browser } from "./browser.ts";

test("deleteStore() fails with `store-locked` until another tab has released the store", async (t) => {
  const remove = t.mock.fn(async () => undefined);
  const destroy = t.mock.fn(async () => undefined);
  const options = { [HOST]: { ...browser, remove, vault: () => ({ destroy }) } };
  const otherTab = browser.peers(selectHost(options)[1]);
  const leave = await otherTab.acquireOwnership(t.signal);
  t.after(leave);

  await assert.rejects(Endpoint.deleteStore(options), { code: "store-locked", retryable: true });
  assert.deepEqual([remove.mock.callCount(), destroy.mock.callCount()], [0, 0]);

  leave();
  await otherTab.waitForDeadTabDetection();
  await Endpoint.deleteStore(options);
  assert.equal(destroy.mock.callCount(), 1);
});
