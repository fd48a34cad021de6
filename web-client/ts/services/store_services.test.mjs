// Tests the store owner's services as tabs reach them, over a fake engine.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as settle } from "node:timers/promises";
import { MemoryPeers } from "../hosts/node/memory_peers.ts";
import { Log } from "../rules/log/log.ts";
import { deviceUserCacheKey } from "../rules/users/principal.ts";
import { OwnedStore } from "../store/owned_store.ts";
import { StoreOwnership } from "../tabs/store_ownership.ts";
import { TabClient } from "../tabs/tab_client.ts";
import { Replica } from "../views/replica.ts";
import { StoreServices } from "./store_services.ts";

const PHONE = `agent:u-${"a".repeat(26)}`;
const PHONE_CHAT = { kind: "conversation", address: PHONE, window: undefined, move: "stay", pageSize: 10 };

/** Returns the services of a store that knows of Ben's phone, which is a new device that nobody has accepted. */
async function openServices() {
  const values = {
    [deviceUserCacheKey(PHONE)]: "user:ben",
    "users/list/ben": { askedAt: 0, devices: [{ agent: PHONE, state: "active", standing: "new" }] },
  };
  const { promise: closed, resolve: close } = Promise.withResolvers();
  const engine = {
    closed,
    close,
    refusals: { listeners: new Set() },
    call: async (operation, [key]) => (operation === "readValue" ? JSON.stringify(values[key]) : []),
    state: () => ({ connection: {}, posts: [], previews: [] }),
    watch: () => () => undefined,
    watchCommits: () => () => undefined,
    waitForPendingCalls: async () => undefined,
  };
  const store = new OwnedStore(
    { address: "agent:ann", log: new Log({}) },
    Promise.resolve(engine),
    AbortSignal.any([]),
  );
  await store.opened;
  return new StoreServices("ann", store, {}, { files: { records: async () => [], whenIdle: () => undefined } });
}

/** Opens a tab for each value of `asksAboutNewDevices`. The first one owns the store. */
async function openTabs(t, ...options) {
  const peers = new MemoryPeers();
  const shared = { host: { peers: () => peers }, store: "store", agent: { name: "ann" }, isShared: true };
  const tabs = [];
  t.after(async () => {
    for (const tab of tabs.toReversed()) await tab.close();
  });
  for (const asksAboutNewDevices of options) {
    tabs.push(TabClient.join({ ...shared, asksAboutNewDevices, run: openServices }));
    await tabs.at(-1).waitUntilOpen();
  }
  return tabs;
}

for (const ownerAsks of [false, true]) {
  const owner = `a store owner that ${ownerAsks ? "asks" : "does not ask"} about new devices`;

  test(`each tab's own \`newDevices\` option applies to its calls to ${owner}`, async (t) => {
    const isAccepted = async (tab) => (await tab.call("storedDevices", ["user:ben"]))[0].isAccepted;
    const tabs = await openTabs(t, ownerAsks, !ownerAsks);
    assert.deepEqual(await Promise.all(tabs.map(isAccepted)), [!ownerAsks, ownerAsks]);
  });

  test(`each tab's own \`newDevices\` option applies to its views from ${owner}`, async (t) => {
    const isAccepted = async (client) =>
      (await new Replica({ client }, PHONE_CHAT).load()).members.every(({ device }) => device === "ok");
    const tabs = await openTabs(t, ownerAsks, !ownerAsks);
    assert.deepEqual(await Promise.all(tabs.map(isAccepted)), [!ownerAsks, ownerAsks]);
  });
}

test("a view that is loading when the engine ends does not keep asking for its state", async () => {
  const services = await openServices();
  await services.close();
  const rpc = new StoreOwnership(services, "epoch").startLocalSession();
  let calls = 0;
  const client = {
    watchView(getQuery, onReport) {
      rpc.watch({ operation: "watchView", getArguments: () => [false, getQuery()], onReport });
      return () => undefined;
    },
    call(operation, args) {
      // The calls run in microtasks, so no timeout could end the loop.
      if (++calls > 10) rpc.disconnect();
      return rpc.call(operation, [false, ...args]);
    },
  };
  const rejected = assert.rejects(new Replica({ client }, PHONE_CHAT).load());
  await settle();
  rpc.disconnect();
  await rejected;
  assert.equal(calls, 1);
});
