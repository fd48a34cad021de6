// Measures an order with `Approvals`, from the request for a proposal until the outcome is posted.

import assert from "node:assert/strict";
import { checkExport } from "../../../target/client-package/dist/verify.js";
import { readContent } from "../../../target/client-package/dist/node.js";
import { isQuick } from "../support/figures.mjs";
import { App, exchange } from "./app.mjs";
import { FLAT, reportPair, TURNS } from "./rows.mjs";

/** The number of orders in a short history. Each has four posts. */
const EARLIER = isQuick ? 2 : 5;
const ORDERS_PER_TURN = 3;

/** Places `count` orders, and returns the id of the last one. */
async function placeOrders(device, count) {
  let id;
  for (let placed = 0; placed < count; placed += 1) {
    const { reply: proposal } = await exchange(device, "order a pizza");
    const { sent: yes, reply: outcome } = await exchange(device, "Yes", proposal);
    id = yes.hash;
    assert.deepEqual(readContent(outcome.content).data, [{ order: id, status: "done" }]);
  }
  return id;
}

/** Returns the Worker's CPU time per order, and checks the last order's receipt. */
async function measureOrder(app, device) {
  let id;
  const cpuMs = await app.cpuMs(async () => (id = await placeOrders(device, ORDERS_PER_TURN)));
  const receipt = new Blob([await app.objects.call("desk", "receipt", device.user, id)]);
  const { result } = await checkExport(receipt, { key: await device.registryKey() });
  assert.ok(result.signaturesValid);
  assert.equal(result.posts.at(-1).hash, id);
  return cpuMs / ORDERS_PER_TURN;
}

/** Returns the Worker's CPU time for four ordinary posts. */
async function measurePlainPosts(app, device) {
  const cpuMs = await app.cpuMs(async () => {
    for (let count = 0; count < 2 * ORDERS_PER_TURN; count += 1) await exchange(device, "hello");
  });
  return cpuMs / ORDERS_PER_TURN;
}

export async function measureOrders() {
  await using app = await App.start("desk");
  const regular = await app.device("regular");
  const shortMiB = await app.peakMiB(() => placeOrders(regular, EARLIER));
  await placeOrders(regular, 8 * EARLIER);
  const longMiB = await app.peakMiB(() => placeOrders(regular, EARLIER));
  const turns = [];
  while (turns.length < TURNS) {
    await using newcomer = await app.device(`newcomer-${turns.length}`);
    await placeOrders(newcomer, EARLIER);
    const short = await measureOrder(app, newcomer);
    turns.push({ short, plain: await measurePlainPosts(app, newcomer), long: await measureOrder(app, regular) });
  }
  reportPair("an order (baseline: four ordinary posts)", turns, ({ plain, short }) => [plain, short], { goal: 2 });
  const what = `an order after ${10 * EARLIER} others (baseline: after ${EARLIER})`;
  reportPair(what, turns, ({ short, long }) => [short, long], { goal: FLAT });
  reportPair(`peak memory in ${what}`, [[shortMiB, longMiB]], (pair) => pair, { unit: "MiB", goal: FLAT });
}
