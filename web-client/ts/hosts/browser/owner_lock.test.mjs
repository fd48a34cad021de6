// Tests when a tab takes a store from its holder, with Node's Web Locks, a fake clock and synchronous channels.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { Connection } from "../../backend/transport/connection.ts";
import { acquireSharedStore } from "./owner_lock.ts";
import { MISSED_PINGS_MAX, PING_INTERVAL_MS, resetTakeoverBackoff, watchHolder } from "./owner_watchdog.ts";
import { LEASE_MS } from "./store_fence.ts";
import { acquireLock, storeLockName, withStoreLock } from "./web_locks.ts";

/** Waits until the lock requests made so far, and those that follow from them, have been handled. */
async function settle() {
  for (let round = 0; round < 5; round++) await navigator.locks.query().then(() => setImmediate());
}

function browser(t) {
  const store = t.name;
  const channels = new Set();
  const world = { isHolderSilent: false };
  t.mock.timers.enable({ apis: ["setInterval"] });
  t.mock.property(
    globalThis,
    "BroadcastChannel",
    class {
      constructor() {
        channels.add(this);
      }
      postMessage(data) {
        if (world.isHolderSilent) return;
        for (const other of channels) if (other !== this) other.onmessage({ data });
      }
      close() {
        channels.delete(this);
      }
    },
  );
  /** Starts a tab that queues for the store. */
  world.tab = async () => {
    const tab = { state: "waiting" };
    acquireSharedStore(store, t.signal, () => ((tab.state = "lost"), tab.release())).then(
      (release) => (Object.assign(tab, { state: "owner", release }), t.after(release)),
      () => undefined,
    );
    await settle();
    return tab;
  };
  /** Lets up to 30 pings pass, and returns how many it took for `tab` to own the store. */
  world.pingsUntilOwner = async (tab) => {
    for (let pings = 1; pings <= 30; pings++) {
      t.mock.timers.tick(PING_INTERVAL_MS);
      await settle();
      if (tab.state === "owner") return pings;
    }
    return Infinity;
  };
  return Object.assign(world, { store });
}

test("a tab leaves the store to an owner that answers, and takes it from a silent one", async (t) => {
  const world = browser(t);
  const owner = await world.tab();
  const other = await world.tab();
  assert.deepEqual([await world.pingsUntilOwner(other), owner.state], [Infinity, "owner"]);
  world.isHolderSilent = true;
  assert.deepEqual([await world.pingsUntilOwner(other), owner.state], [MISSED_PINGS_MAX + 1, "lost"]);
  assert.ok(LEASE_MS < MISSED_PINGS_MAX * PING_INTERVAL_MS);
});

test("each takeover doubles the wait before the next, until the user returns to the page", async (t) => {
  const world = browser(t);
  world.isHolderSilent = true;
  await world.tab();
  const waits = [];
  for (let round = 0; round < 4; round++) {
    if (round === 3) resetTakeoverBackoff();
    waits.push(await world.pingsUntilOwner(await world.tab()));
  }
  assert.deepEqual(waits, [3, 6, 12, 3]);
});

test("a tab waits until the store is usable, and leaves it to an owner that has answered by then", async (t) => {
  const world = browser(t);
  const usable = Promise.withResolvers();
  const takeOver = t.mock.fn();
  watchHolder("blocked", t.signal, () => usable.promise, takeOver);
  await world.pingsUntilOwner({});
  new BroadcastChannel("blocked").postMessage(false);
  usable.resolve();
  await settle();
  assert.equal(takeOver.mock.callCount(), 0);
});

test("the store is never taken from a holder without a fence, such as an older release", async (t) => {
  const world = browser(t);
  const release = await acquireLock(storeLockName(world.store), t.signal);
  const tab = await world.tab();
  assert.equal(await world.pingsUntilOwner(tab), Infinity);
  release();
  await settle();
  assert.equal(tab.state, "owner");
  await assert.rejects(withStoreLock(world.store, assert.fail), { code: "store-locked" });
});

test("an engine's connection sends nothing once its guard rejects", async (t) => {
  const fetch = t.mock.fn();
  const lost = new Error("lost");
  const guarded = new Connection("https://example.test", undefined, { fetch }).withGuard(() => Promise.reject(lost));
  for (const isPublic of [true, false])
    await assert.rejects(guarded.withLog(guarded.log).unary("/call", new Uint8Array(), { isPublic }), lost);
  assert.equal(fetch.mock.callCount(), 0);
});
