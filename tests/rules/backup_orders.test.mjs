// Tests how the operator's commands copy an agent's orders into a backup and back, with a fake backend and agent.
// tests/release/drill.test.mjs runs them with real ones.

import assert from "node:assert/strict";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { after, test } from "node:test";
import { sha256 } from "../../apps/cli/operate/backup_archive.mjs";
import { COMMANDS } from "../../apps/cli/operate/commands.mjs";
import { UnexpectedResponse } from "../../apps/cli/shared/agent_route_client.mjs";
import { Failure } from "../../apps/cli/shared/failure.mjs";
import { BACKUP_KEY } from "../support/operator.mjs";

Object.assign(process.env, BACKUP_KEY, { CONCLAVE_BACKUP_PUBLIC_KEY: "" });
const folder = fs.mkdtempSync(path.join(os.tmpdir(), "conclave-orders-"));
after(() => fs.rmSync(folder, { recursive: true }));

const ORDERS = [
  { id: "1", user: "user:ann", conversation: "agent:u-ann", receipt: "secret" },
  { id: "2", user: "user:ben", conversation: "agent:u-ben" },
  { id: "3", user: "user:ann", conversation: "group:desk,u-ann,u-ben" },
  { id: "4", user: "user:ben", conversation: "group:desk,u-ann,u-ben" },
  { id: "5", user: "agent:program", conversation: "" },
].map((order) => ({ ...order, approvedAt: 0 }));

const fail = (error) => () => Promise.reject(error);

/** A deployment whose agent serves two orders per page, and a place for one backup. */
class World {
  place = fs.mkdtempSync(path.join(folder, "backup-"));
  orders = [...ORDERS];
  erasedDevices = [];
  status = { identifier: "test", shards: 1, registry: { firstKey: "key", isPinned: true } };
  calls = [];

  agent = {
    health: async () => ({ problems: [], hasApprovals: true }),
    readOrders: async (after) => ({ version: 1, orders: this.orders.filter(({ id }) => id > after).slice(0, 2) }),
    restoreOrders: async ({ orders }) => {
      const missing = orders.filter((order) => !this.orders.some(({ id }) => id === order.id));
      this.orders.push(...missing);
      return { added: missing.length };
    },
  };

  #respond(command, { user, names } = {}) {
    this.calls.push(command);
    if (command === "backup-begin") return { ...this.status, takenMs: 0, objects: ["registry"] };
    if (command === "backup-page") return { sha256: sha256("page"), cursor: null };
    if (command === "devices") return { devices: [{ name: `u-${user}` }] };
    if (command === "erased-devices") return { names: names.filter((name) => this.erasedDevices.includes(name)) };
    if (command === "list-erased") return { topics: [], files: [], next: null };
    if (command === "delete-erased") return { isDone: true };
    return this.status;
  }

  run(command, options) {
    const callWithData = async (...call) => ({ fields: this.#respond(...call), data: Buffer.from("page") });
    const call = async (...call) => this.#respond(...call);
    const deployment = { url: "https://app.example", call, callWithData, callWithDataOnce: callWithData };
    const context = { deployment, agent: this.agent, argument: this.place, keepRegistry: true, confirm() {} };
    return COMMANDS[command].run({ ...context, ...options });
  }
}

test("a backup has every page of orders, encrypted, even if the agent cannot open", async () => {
  const world = new World();
  world.agent.health = async () => ({ problems: [{ code: "name-taken" }], hasApprovals: true });
  assert.deepEqual((await world.run("backup")).json.orders, { count: 5 });
  assert.match((await world.run("verify-backup")).text, /with their receipts: 5$/m);
  assert.doesNotMatch(fs.readFileSync(path.join(world.place, "orders/000000.page.age"), "latin1"), /secret|user:ann/);
  world.orders = [ORDERS[1]];
  assert.match((await world.run("restore")).text, /^Orders added: 4\. Already present: 1\./m);
  assert.deepEqual(new Set(world.orders), new Set(ORDERS));
});

test("a restore skips an erased user's orders, but not another user's from the same group", async () => {
  const world = new World();
  await world.run("backup");
  Object.assign(world, { orders: [], erasedDevices: ["u-ann"], calls: [] });
  assert.deepEqual((await world.run("restore-orders")).json.restoredOrders, { added: 3, kept: 0, erased: 2 });
  assert.deepEqual(world.orders, [ORDERS[1], ORDERS[3], ORDERS[4]]);
  assert.deepEqual(new Set(world.calls), new Set(["status", "erased-devices"]));
});

test("a backup omits orders placed after its snapshot, whose Registry may not know their devices", async () => {
  const world = new World();
  world.orders = [1, 1, 0, 1, -1].map((approvedAt, index) => ({ ...ORDERS[index], approvedAt }));
  assert.deepEqual((await world.run("backup")).json.orders, { count: 2 });
  world.orders = [];
  await world.run("restore-orders");
  assert.deepEqual(
    world.orders.map(({ id }) => id),
    ["3", "5"],
  );
});

test("a backup without orders says why, then and later, and warns if they should have been there", async () => {
  const failsLater = async (after) => (after ? Promise.reject(new Failure("down")) : { version: 1, orders: ORDERS });
  for (const [reason, hasWarnings, agent, options] of [
    [/no orders, because it was made with --backend-only/, false, { health: assert.fail }, { backendOnly: true }],
    [/no orders, because no agent answered/, false, { health: fail(new UnexpectedResponse("404")) }],
    [/no orders, because the agent does not use `Approvals`/, false, { health: async () => ({ problems: [] }) }],
    [/no orders, because they could not be read/, true, { health: fail(new Failure("down")) }],
    [/no orders, because they could not be read/, true, { readOrders: failsLater }],
  ]) {
    const world = new World();
    Object.assign(world.agent, agent);
    const result = await world.run("backup", options);
    assert.match(result.text, reason);
    assert.equal(result.hasWarnings, hasWarnings, result.text);
    world.agent.health = async () => ({ problems: [] });
    for (const command of ["verify-backup", "restore"]) assert.match((await world.run(command)).text, reason);
    await assert.rejects(world.run("restore-orders"), reason);
  }
});

test("a damaged page of orders stops a restore before it changes anything", async () => {
  const world = new World();
  await world.run("backup");
  fs.rmSync(path.join(world.place, "orders/000002.page.age"));
  for (const command of ["verify-backup", "restore"])
    await assert.rejects(world.run(command), /orders\/000002.page.age is missing/);
  assert.ok(!world.calls.includes("restore-begin"));
});

test("if the agent does not take the orders, `restore` finishes the backend and says how to add them", async () => {
  const world = new World();
  await world.run("backup");
  world.agent.restoreOrders = fail(new Failure("down"));
  assert.match((await world.run("restore")).json.warnings.join(), /not all restored: down\n.*restore-orders/);
  assert.ok(world.calls.includes("restore-finish"));
  await assert.rejects(world.run("restore-orders"), /not all restored: down/);
});

test("`restore-orders` rejects a backup with another identifier or Registry", async () => {
  for (const other of [{ identifier: "other" }, { registry: { firstKey: "other" } }]) {
    const world = new World();
    await world.run("backup");
    Object.assign(world.status, other);
    await assert.rejects(world.run("restore-orders"), /does not have the identifier and Registry of the backup/);
  }
});
