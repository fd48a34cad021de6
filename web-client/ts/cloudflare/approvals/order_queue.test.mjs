// Simulates the orders' jobs, with a fake endpoint and receipt. tests/agents/starter_assistant.test.mjs runs them in
// workerd.

import assert from "node:assert/strict";
import { registerHooks } from "node:module";
import { test } from "node:test";
import { WORDING } from "../../../../apps/cli/init/templates/chat/worker/wording.ts";
import { advance, createFormerTables, objectStorage, openAgent } from "../../../../tests/support/job_harness.mjs";
import { DAY_MS, HOUR_MS } from "../../rules/util/time.ts";
import { Timers } from "../timers.ts";
import { OpenProposals } from "./open_proposals.ts";
import { OrderStore } from "./order_store.ts";

// The real receipt needs the wasm module.
const RECEIPT = `export const createReceipt = async () => ({ file: new ArrayBuffer(1), verdict: { kind: "usable" } });`;
registerHooks({
  resolve: (specifier, context, next) =>
    next(specifier === "./receipt.js" ? `data:text/javascript,${RECEIPT}` : specifier, context),
});
const { OrderQueue } = await import("./order_queue.ts");

const idOf = (letter) => `pit_${letter.repeat(42)}A`;
const order = (id, status = "approved") => ({
  id,
  description: "Tea",
  approvedAt: Date.now(),
  status,
  reason: "",
  user: "user:ann",
  conversation: "agent:ann",
  proposal: '{"action":"tea"}',
  proposalPosition: 1,
  yesPosition: 2,
});

/** Opens an agent whose action calls `run`. `sent` has the keys of its posts, and `send` can make a post fail. */
function open(storage, { run, onTimer = assert.fail, sent = [], send = () => {}, concurrency = 2 }) {
  const terms = { "~standard": { validate: (value) => ({ value }) } };
  const actions = { tea: { terms, describe: () => "Tea", run: (_terms, { key }) => run(key), timeoutMs: 300_000 } };
  const store = new OrderStore(storage);
  const parts = { actions, wording: WORDING, store, proposals: new OpenProposals(storage) };
  const queue = new OrderQueue(storage, parts, concurrency);
  const timers = new Timers(storage, onTimer);
  const endpoint = {
    [Symbol.for("conclave.internals")]: () => ({ pendingSends: { runWithPreparation: (work) => work() } }),
    checkedNow: async () => Date.now(),
    findSent: async (_address, key) => sent.find((other) => other === key),
    sendOnce: async (_address, key) => (send(), sent.push(key)),
  };
  queue.takeOverTimers();
  return { store, queue, timers, ...openAgent([queue, timers], endpoint) };
}

const mockClock = (t) => t.mock.timers.enable({ apis: ["Date", "setTimeout"], now: 1e12 });
const neverEnd = () => new Promise(() => {});

test("no order is lost or runs again once done, wherever a kill interrupts it or its migration", async (t) => {
  mockClock(t);
  const [approved, running, done, placed] = ["a", "r", "d", "p"].map(idOf);
  let steps = 0;
  for (let wasKilled = true; wasKilled; steps++) {
    const storage = objectStorage();
    createFormerTables(storage);
    for (const former of [order(approved), order(running, "running"), order(done, "done")]) {
      new OrderStore(storage).add(former);
      storage.sql.exec('INSERT INTO "conclave.timers" VALUES (?, ?, 0)', `order:${former.id}`, Date.now());
    }
    const runs = [];
    const sent = [];
    const errors = [];
    const first = storage.restart(steps);
    for (const instance of [first, storage.restart()]) {
      const run = (key) => {
        instance.step();
        runs.push([key, new OrderStore(storage).get(key).status]);
      };
      const [{ value: agent }] = await Promise.allSettled([
        Promise.try(open, instance, { run, sent, send: instance.step }),
      ]);
      if (agent === undefined) continue;
      // The user's "Yes" is delivered again after a kill.
      if (new OrderStore(storage).get(placed) === undefined)
        await Promise.allSettled([Promise.try(() => agent.queue.place(order(placed)))]);
      await advance(t, 10_000);
      await agent.close();
      errors.push(...agent.errors.filter((error) => !error.endsWith("killed")));
    }
    wasKilled = first.isKilled();

    const ids = [approved, done, placed, running];
    const { tables } = storage.dump();
    const statuses = tables["conclave.orders"].map(({ status }) => status);
    assert.deepEqual([errors, statuses, tables["conclave.jobs"], sent.sort()], [[], ids.map(() => "done"), [], ids]);
    // An action is repeated, with the same key, only if the kill came before its outcome was stored.
    assert.deepEqual(new Set(runs.map(String)), new Set([approved, placed, running].map((id) => `${id},running`)));
    assert.ok(runs.length <= (wasKilled ? 5 : 3), `${runs.length} runs after ${steps} steps`);
  }
  assert.ok(steps > 30, `the orders took only ${steps} steps`);
});

test("a timer that hangs delays no retry of an order, and an action that hangs delays no timer", async (t) => {
  mockClock(t);
  const calls = [];
  const run = (key) => (calls.push(key.at(4)) === 1 ? Promise.reject(new Error("planted")) : neverEnd());
  const onTimer = (name) => (calls.push(name), neverEnd());
  const { queue, timers } = open(objectStorage(), { run, onTimer, concurrency: 1 });
  queue.place(order(idOf("a")));
  await advance(t, 0);
  timers.set("slow", 0);
  timers.set("next", 1);
  await advance(t, 5_000);
  assert.deepEqual(calls, ["a", "slow", "a"]);
  await advance(t, 55_000);
  assert.deepEqual(calls.slice(3), ["next"]);
});

test("a new order goes before a retry that was due earlier", async (t) => {
  mockClock(t);
  const calls = [];
  const gate = Promise.withResolvers();
  const run = (key) => (calls.push(key.at(4)) === 1 ? Promise.reject(new Error("planted")) : gate.promise);
  const { queue } = open(objectStorage(), { run, concurrency: 1 });
  for (const letter of "ab") queue.place(order(idOf(letter)));
  await advance(t, 10_000);
  queue.place(order(idOf("c")));
  await advance(t, 0);
  assert.deepEqual([calls.join(""), queue.isFull], ["ab", true]);
  gate.resolve();
  await advance(t, 0);
  assert.equal(calls.join(""), "abca");
});

test("an order whose retry falls due during its attempt is not started a second time", async (t) => {
  mockClock(t);
  const calls = [];
  const { queue } = open(objectStorage(), { run: (key) => (calls.push(key.at(4)), neverEnd()) });
  queue.place(order(idOf("a")));
  await advance(t, 10_000);
  queue.place(order(idOf("b")));
  await advance(t, 0);
  assert.deepEqual(calls, ["a", "b"]);
});

test("a failing action is given up after an hour, and its outcome is retried until it is posted", async (t) => {
  mockClock(t);
  let isDown = true;
  const send = () => assert.ok(!isDown);
  const { queue, store } = open(objectStorage(), { run: () => Promise.reject(new Error("planted")), send });
  const nextAttempt = () => advance(t, queue.dueAt - Date.now());
  const placed = order(idOf("a"));
  queue.place(placed);
  await advance(t, 0);
  while (store.get(placed.id).status === "running") await nextAttempt();
  assert.deepEqual(
    [Date.now() - placed.approvedAt, store.get(placed.id).status, queue.failing],
    [HOUR_MS, "unknown", []],
  );
  assert.equal(queue.dueAt - Date.now(), 10_000);
  for (let attempt = 0; attempt < 14; attempt++) await nextAttempt();
  assert.deepEqual([queue.dueAt - Date.now(), queue.failing], [DAY_MS, [placed.id]]);
  isDown = false;
  await nextAttempt();
  assert.equal(queue.dueAt, Infinity);
});

test("an order that cannot be read is retried later, and does not stop the agent", async (t) => {
  mockClock(t);
  const storage = objectStorage();
  const { queue, errors, context } = open(storage, { run: assert.fail });
  queue.place(order("a"));
  storage.kv.put("conclave.orders-version", 2);
  await advance(t, 0);
  assert.match(errors[0], /^a: the orders are stored in version 2/);
  assert.deepEqual([context.closing.aborted, queue.dueAt - Date.now()], [false, 5_000]);
});

test("orders have their own limit, beyond which nothing is stored", (t) => {
  mockClock(t);
  const { queue, timers, store, close } = open(objectStorage(), { run: neverEnd });
  void close();
  for (let index = 0; index < 1_000; index++) timers.set(String(index), 9e12);
  for (let index = 0; index < 1_000; index++) queue.place(order(String(index)));
  assert.throws(() => queue.place(order("more")), { code: "resource-exhausted", message: /1000 orders/ });
  assert.equal(store.get("more"), undefined);
});

test("without `Approvals`, a timer that is named after an order stays the app's own", async (t) => {
  mockClock(t);
  const storage = objectStorage();
  createFormerTables(storage);
  storage.sql.exec('INSERT INTO "conclave.timers" VALUES (?, 0, 0)', `order:${idOf("a")}`);
  const fired = [];
  openAgent([new Timers(storage, (name) => fired.push(name))]);
  await advance(t, 0);
  assert.deepEqual(fired, [`order:${idOf("a")}`]);
});
