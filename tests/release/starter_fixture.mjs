// The starter's part of a release's fixture: an app under wrangler, with its agent's approvals, a device and a backup.
// The fixture keeps the app's source too, because an upgrade changes only the packages and what their changelogs name.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { parseEnv } from "node:util";
import { Member } from "../support/machine.mjs";
import { root } from "../support/project.mjs";
import { RELEASE, pressCtrlC, serving } from "../support/release.mjs";
import { until } from "../support/until.mjs";

export const USER = "dana@example.org";

/** By default, an open request would expire a week after the recording. */
const DEADLINE = Date.UTC(2100, 0);

/** What the fixture keeps of the app's folder. */
const KEPT = ["worker", "wrangler.jsonc", ".dev.vars", "state/v3/do", "device.sqlite", "backup", "expected.json"];

/** The starter in a machine's folder, on the packed release. */
export class Starter {
  #machine;
  #server;
  url = "";

  constructor(machine) {
    this.#machine = machine;
  }

  /** Installs the packages, and starts the Worker. */
  async start(variables = {}) {
    const machine = this.#machine.unpack("conclave", "@conclave/client", "@conclave/approvals");
    machine.write("member.mjs", fs.readFileSync(new URL("../support/member.mjs", import.meta.url)));
    Object.assign(machine.env, { WRANGLER_SEND_METRICS: "false", CLOUDFLARE_CF_FETCH_ENABLED: "false" });
    this.#server = machine.spawn([
      process.execPath,
      path.join(root, "node_modules/wrangler/bin/wrangler.js"),
      ..."dev --ip 127.0.0.1 --port 0 --inspector-port 0 --persist-to state".split(" "),
      ...Object.entries(variables).flatMap(([name, value]) => ["--var", `${name}:${value}`]),
    ]);
    this.url = `${await serving(this.#server)}/conclave`;
  }

  stop() {
    return pressCtrlC(this.#server);
  }

  /** Opens a user's device in a process. */
  async device(store = "device.sqlite", user = USER) {
    const options = { url: this.url, store, headers: cookieOf(user), confirmAddress: true };
    const member = this.#machine.spawn([process.execPath, "member.mjs", JSON.stringify(options)], Member);
    await member.opened;
    return member;
  }

  async order(id) {
    const response = await fetch(new URL(`/api/orders?id=${id}`, this.url), {
      method: "POST",
      headers: cookieOf(USER),
    });
    assert.equal(response.status, 202, await response.text());
  }

  /** Asks as a program does, and returns the approval. Safe to repeat. */
  async ask(key, waitSeconds = 0) {
    const secret = parseEnv(this.#machine.read(".dev.vars")).APPROVALS_SECRET;
    const response = await fetch(`${this.url}/approvals?wait=${waitSeconds}`, {
      method: "POST",
      headers: { authorization: `Bearer ${secret}`, "content-type": "application/json" },
      body: JSON.stringify({ to: `user:${USER}`, key, text: "Refund 80 EUR?", expiresAt: DEADLINE }),
    });
    assert.equal(response.status, 200, await response.clone().text());
    return response.json();
  }

  /** Runs `conclave` against this app, and returns its result. */
  async command(...words) {
    const child = this.#machine.start([...words, "--json", "--url", this.url]);
    assert.equal(await child.ended, 0, [...child.lines, child.stderr].join("\n"));
    return JSON.parse(child.lines.join("\n"));
  }

  /** The status of each of the agent's approvals, by key. */
  async statuses() {
    const { approvals } = await this.command("approvals");
    return Object.fromEntries(approvals.map(({ key, status }) => [key, status]));
  }
}

export const cookieOf = (user) => ({ cookie: `stand-in-user=${user}` });

/** For `Member.run`: waits for the next open request, answers it, and returns its receipt. */
export const decide = async (endpoint, verdict, { approvals }) => {
  const request = await approvals(endpoint, { from: ["agent:shop"] }).next();
  await request[verdict]();
  return (await request.receipt()).text();
};

/** For `Member.run`: the status of each request that the device has. */
export const statusesOn = async (endpoint, _, { approvals }) =>
  (await approvals(endpoint, { from: ["agent:shop"] }).load()).requests.map(({ status }) => status).sort();

/** Makes the app `starter` in the machine's folder, and uses it. Returns the paths to keep. */
export async function recordStarter(machine, variables) {
  await machine
    .unpack("conclave")
    .run(0, "init", "starter", "--template", "approvals", "--from", RELEASE, "--no-install");
  machine.folder = machine.file("starter");
  // The page is left out.
  const { build, assets, ...config } = JSON.parse(machine.read("wrangler.jsonc").replace(/^ *\/\/.*$/gm, ""));
  machine.write("wrangler.jsonc", JSON.stringify(config));
  const shop = machine.read("worker/shop.ts");
  assert.match(shop, /key: orderId,/);
  machine.write("worker/shop.ts", shop.replace("key: orderId,", `$& expiresAt: ${DEADLINE},`));
  const starter = new Starter(machine);
  await starter.start(variables);
  const device = await starter.device();

  await starter.order("chairs");
  const approved = await device.run(decide, "approve");
  await starter.ask("refund/ended");
  const rejected = await device.run(decide, "reject");
  await starter.ask("refund/open");
  await starter.order("more-chairs");
  await until("the device to have four requests", async () => (await device.run(statusesOn)).length === 4);
  await until("the agent to end two approvals", async () => {
    const statuses = await starter.statuses();
    return statuses.chairs === "approved" && statuses["refund/ended"] === "rejected";
  });
  const address = await device.run((endpoint) => endpoint.settled().then(() => endpoint.address));
  await device.close();
  await starter.command("operate", "backup", "backup");
  const ended = await starter.ask("refund/ended");
  await starter.stop();
  machine.write("expected.json", JSON.stringify({ address, approved, rejected, ended }));
  return KEPT.map((name) => `starter/${name}`);
}
