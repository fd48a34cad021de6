// Tests the fence between a store's engines, by stopping one of them at each point at which it can be suspended.

import assert from "node:assert/strict";
import { test } from "node:test";
import { MemoryDatabase } from "../memory_database.ts";
import { LEASE_MS, StoreFence } from "./store_fence.ts";

const CLOSED = { code: "closed" };

const newStore = () => new MemoryDatabase().upgrade(1, ["local", "rows"], []);

/** Creates an engine with its own connection to `store`. Its `standing` is what the browser says about its lock. */
function engine(store, standing) {
  const self = { standing, losses: 0, writes: 0, isClosed: false, beforeAnswer: () => undefined };
  const query = async () => {
    const answer = self.standing;
    await self.beforeAnswer();
    return answer;
  };
  const fence = new StoreFence(query, () => self.losses++);
  const database = {
    tables: store.tables,
    transact: (isWrite, ...rest) => ((self.writes += isWrite), store.transact(isWrite, ...rest)),
    close: () => (self.isClosed = true),
  };
  return Object.assign(self, {
    open: () => fence.guard(database),
    confirm: () => fence.confirm(),
    write: (value) => database.transact(true, ["rows"], [], () => [["rows", [0], value]]),
    async read() {
      let value;
      await database.transact(false, ["rows"], [["rows", "at", [0], 1]], ([rows]) => void (value = rows[0]?.[1]));
      return value;
    },
  });
}

/** Suspends `suspended` while the answer to its next lock query is on its way, and lets a successor open the store. */
function replaceDuringQuery(suspended, successor) {
  suspended.beforeAnswer = async () => {
    suspended.beforeAnswer = () => undefined;
    suspended.standing = "lost";
    await successor.open();
  };
}

test("an engine that has no rival opens the store without writing to it", async () => {
  const only = engine(newStore(), "sole");
  await only.open();
  assert.equal(only.writes, 0);
  await only.write("one");
  assert.deepEqual([await only.read(), only.losses], ["one", 0]);
});

// CONV-G18
test("a replaced engine can neither write nor read, even before the successor's first write", async () => {
  const store = newStore();
  const first = engine(store, "sole");
  const second = engine(store, "contested");
  await first.open();
  await first.write("first");
  await second.open();
  await assert.rejects(first.write("stale"), CLOSED);
  await assert.rejects(first.read(), CLOSED);
  assert.deepEqual([await second.read(), first.losses, second.losses], ["first", 2, 0]);
});

test("an engine that lost the lock before opening the store does not adopt its successor's term", async () => {
  const store = newStore();
  const late = engine(store, "lost");
  const successor = engine(store, "contested");
  await successor.open();
  await assert.rejects(late.open(), CLOSED);
  assert.deepEqual([late.isClosed, late.losses, late.writes], [true, 1, 0]);
});

for (const standing of ["sole", "contested"]) {
  test(`a ${standing} engine that is replaced while it claims the store leaves its successor in place`, async () => {
    const store = newStore();
    const slow = engine(store, standing);
    const successor = engine(store, "contested");
    replaceDuringQuery(slow, successor);
    await assert.rejects(
      slow.open().then(() => slow.write("stale")),
      CLOSED,
    );
    await successor.write("current");
  });
}

test("a successor claims the store again if its predecessor's claim lands first", async () => {
  const store = newStore();
  const predecessor = engine(store, "contested");
  const successor = engine(store, "contested");
  successor.beforeAnswer = () => ((successor.beforeAnswer = () => undefined), predecessor.open());
  await successor.open();
  await assert.rejects(predecessor.write("stale"), CLOSED);
  await successor.write("current");
});

test("the lock is checked again once the lease has expired or the clock has been set back", async (t) => {
  t.mock.timers.enable({ apis: ["Date"] });
  for (const jumpMs of [LEASE_MS, -LEASE_MS]) {
    t.mock.timers.setTime(LEASE_MS);
    const owner = engine(newStore(), "sole");
    await owner.confirm();
    owner.standing = "lost";
    await owner.confirm();
    t.mock.timers.setTime(LEASE_MS + jumpMs);
    await assert.rejects(owner.confirm(), CLOSED);
    assert.equal(owner.losses, 1);
  }
});

test("an answer about the lock that was given before a suspension is not trusted after it", async (t) => {
  t.mock.timers.enable({ apis: ["Date"] });
  const owner = engine(newStore(), "sole");
  replaceDuringQuery(owner, { open: () => t.mock.timers.tick(LEASE_MS) });
  await assert.rejects(owner.confirm(), CLOSED);
});
