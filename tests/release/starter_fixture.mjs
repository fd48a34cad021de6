// Records and runs the starter app's part of a release fixture: the chat app under wrangler, with its assistant, two
// users' devices, an order, an open proposal and a backup. The fixture also includes the app's source, so that
// a later release can test its changelog's upgrade steps.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { Member, send, takeMessage } from "../support/machine.mjs";
import { BACKUP_KEY } from "../support/operator.mjs";
import { root } from "../support/project.mjs";
import { RELEASE, pressCtrlC, waitUntilServing } from "../support/release.mjs";
import { until } from "../support/until.mjs";
import { writeDraft } from "./fixture.mjs";

export const USER = "dana@example.org";
export const ASSISTANT = "agent:assistant";

/** The user who has one finished order and one open proposal. */
export const BUYER = "erin@example.org";

const login = (user) => ({ cookie: `stand-in-user=${user}` });

/** The paths in the app's folder that are saved in the fixture. */
const KEPT = [
  "worker",
  "wrangler.jsonc",
  ".dev.vars",
  "state/v3/do",
  "device.sqlite",
  "buyer.sqlite",
  "backup",
  "expected.json",
];

/** Runs the starter app in a `UserMachine`'s folder. */
export class Starter {
  #machine;
  #server;
  url = "";

  constructor(machine) {
    this.#machine = machine;
  }

  /** Starts the Worker with the packages that are currently installed in the folder. */
  async start(variables = {}) {
    // The fixture has no `package.json`, so link the Worker's only other dependency by name.
    const machine = this.#machine.link("zod");
    machine.write("member.mjs", fs.readFileSync(new URL("../support/member.mjs", import.meta.url)));
    Object.assign(machine.env, BACKUP_KEY, { WRANGLER_SEND_METRICS: "false", CLOUDFLARE_CF_FETCH_ENABLED: "false" });
    this.#server = machine.spawn([
      process.execPath,
      path.join(root, "node_modules/wrangler/bin/wrangler.js"),
      ..."dev --ip 127.0.0.1 --port 0 --inspector-port 0 --persist-to state".split(" "),
      ...Object.entries(variables).flatMap(([name, value]) => ["--var", `${name}:${value}`]),
    ]);
    this.url = `${await waitUntilServing(this.#server)}/conclave`;
  }

  stop() {
    return pressCtrlC(this.#server);
  }

  /** Opens one of a user's devices in a child process. */
  async device(store = "device.sqlite", user = USER) {
    const options = { url: this.url, store, headers: login(user), confirmAddress: true };
    const member = this.#machine.spawn([process.execPath, "member.mjs", JSON.stringify(options)], Member);
    await member.opened;
    return member;
  }

  /** Returns a user's newest orders, each with its receipt as text, or `null` if it has none. */
  async orders(user) {
    const get = (route) => fetch(new URL(route, this.url), { headers: login(user) });
    const { orders } = await (await get("/api/orders")).json();
    return Array.fromAsync(orders, async ({ id, description, approvedAt, status, reason }) => {
      const response = await get(`/api/orders/receipt?${new URLSearchParams({ order: id })}`);
      return { id, description, approvedAt, status, reason, receipt: response.ok ? await response.text() : null };
    });
  }

  /** Runs a `conclave` command against this app, and returns its parsed JSON output. */
  async command(...words) {
    const child = this.#machine.start([...words, "--json", "--url", this.url]);
    assert.equal(await child.ended, 0, [...child.lines, child.stderr, this.#server.stderr].join("\n"));
    return JSON.parse(child.lines.join("\n"));
  }
}

/** Returns the rows that a page would show for a conversation. Pass it to `Member.run`. */
export const shown = async (endpoint, address, { conversation }) =>
  (await conversation(endpoint, address).load()).rows.map(({ hash, text, status }) => ({ hash, text, status }));

/** Sends a greeting with an idempotency key, so a repeated call returns the original post. Pass it to `Member.run`. */
export const greet = (endpoint, address) => endpoint.sendOnce(address, "greeting", "Hello there");

/** Asks the assistant to order `item`, and waits for its proposal. */
export async function requestOrder(device, item) {
  await device.run(send, [ASSISTANT, `order ${item}`]);
  assert.equal(await device.run(takeMessage), `Order ${item}`);
}

/** Presses Yes on the assistant's latest post, and returns the text of its reply. */
export async function approve(device) {
  await device.run(async (endpoint, address, { conversation }) => {
    const view = conversation(endpoint, address);
    await view.send("Yes", { replyTo: (await view.load()).rows.at(-1) });
  }, ASSISTANT);
  return device.run(takeMessage);
}

/** Leaves the buyer with one finished order and one open proposal, and returns the buyer's orders. */
async function recordOrders(starter) {
  const device = await starter.device("buyer.sqlite", BUYER);
  await requestOrder(device, "a pizza");
  assert.match(await approve(device), /^Done/);
  await requestOrder(device, "a salad");
  await device.run((endpoint) => endpoint.settled());
  await device.close();
  return starter.orders(BUYER);
}

/**
 * Makes the installed client keep proposals open for a century, because their expiry is stored and the fixture's would
 * otherwise pass after a day. The fixture does not include the edited package.
 */
function prolongProposals(machine) {
  const file = "node_modules/@conclave/client/dist/agents/rules/order_posts.js";
  const source = machine.read(file);
  const edited = source.replace("openMs:", "$&36_500*");
  assert.notEqual(edited, source, `${file} does not define openMs`);
  machine.write(file, edited);
}

/**
 * Creates the app `starter` in the machine's folder, and runs it to generate data. Returns the paths to save in the
 * fixture.
 */
export async function recordStarter(machine, variables) {
  await machine.unpack("conclave").run(0, "init", "starter", "--template", "chat", "--from", RELEASE, "--no-install");
  machine.folder = machine.file("starter");
  // Remove the frontend from the configuration, because the fixture does not include it.
  const { build, assets, ...config } = JSON.parse(machine.read("wrangler.jsonc").replace(/^ *\/\/.*$/gm, ""));
  machine.write("wrangler.jsonc", JSON.stringify(config));
  const starter = new Starter(machine.unpack("conclave", "@conclave/client"));
  prolongProposals(machine);
  await starter.start(variables);
  const started = await fetch(new URL("/api/assistant", starter.url), { method: "POST", headers: login(USER) });
  assert.equal(await started.json(), ASSISTANT);
  const device = await starter.device();

  // The device acknowledges only the first of two replies.
  const greeting = await device.run(greet, ASSISTANT);
  await device.run(takeMessage);
  await device.run(async (endpoint, address, { conversation }) => {
    await conversation(endpoint, address).send("Please read this", {
      files: [new File(["Three chairs"], "order.txt")],
    });
  }, ASSISTANT);
  await until("the second reply", async () => (await device.run(shown, ASSISTANT))[3]?.status === "certified");
  const rows = await device.run(shown, ASSISTANT);
  await device.run(writeDraft);
  const address = await device.run((endpoint) => endpoint.settled().then(() => endpoint.address));
  await device.close();
  const orders = await recordOrders(starter);
  await starter.command("operate", "backup", "backup");
  await starter.stop();
  machine.write("expected.json", JSON.stringify({ address, greeting, rows, orders }));
  return KEPT.map((name) => `starter/${name}`);
}
